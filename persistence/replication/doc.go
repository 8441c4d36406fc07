// Package replication is for Parlor's own use: it keeps the replicas of a room in agreement: it
// decides which node may write to the room, and when a write is committed.
//
// It is a consensus protocol like Paxos and Raft. Each room has its own instance. The ring says
// which nodes hold a room, and which of them should own it. The ring is the list of the cluster's
// nodes, and each change of the list makes a new version. Package cluster agrees on the ring. If
// you know Raft, these are the words:
//
//	Raft               here
//	leader             owner; the ring says which node may become it
//	term               epoch; a Ballot is an epoch and the process that asks for it
//	log entry, index   turn, number of a turn
//	currentTerm, vote  Fence.Promised and Holder
//	configuration      ReplicaSet; one for each version of the ring
//	RequestVote        Prepare, answered by Promise or Refuse
//	AppendEntries      Append, answered by Ack or Behind
//	InstallSnapshot    Sync, answered by Ack
//	ReadIndex          Confirm, by Check and Checked
//
// A Core is one node's part in the replication of one room. It manages the node's replica, and it
// owns the room if the ring says so. It has no goroutine, clock, disk or socket. Core.Step gets an
// input, which says what happened, and returns what to write, what to send and what to report.
// Package persistence/replica runs cores on real nodes. A simulator runs them through millions of
// random schedules with crashes, lost messages and damaged disks.
//
// # What a replica holds
//
// A turn is what one commit adds to a room: any number of messages, at most one idempotency key,
// and a change of the stored values and of the alarm. It is written, sent and committed as a whole.
// Turns are numbered from 1, without gaps.
//
// A replica has a log and a fence. The log has the state of the room after the newest turn: the
// newest messages, the keys, the stored values and the alarm. It also has the newest turns
// themselves, in memory. The fence says what the replica has promised: an epoch, to which process,
// and under which version of the ring. It also says which owner the replica follows, by that
// owner's epoch (Accepted) and ring (AcceptedRing). A message keeps the position that its first
// owner gave it, so its epoch can be lower than Accepted.
//
// # The steps of the protocol
//
//  1. The first member of the replica set should own the room. It becomes a candidate: it chooses
//     an epoch above all that it knows, and sends Prepare to the members of the present replica set
//     and of older ones that are not retired.
//  2. A replica that gets Prepare promises to accept nothing more from lower ballots. It writes
//     this promise to its disk, and then answers with what it holds.
//  3. When enough members have promised (see readable, exclusive and Core.toRead), nothing more can
//     be committed below the new ballot, and everything that was ever committed is on a replica
//     that answered. The candidate chooses the most up-to-date replica (see rank), and fetches it
//     if it is not its own.
//  4. The candidate sends this log to the members (Sync). They replace or extend their own log, and
//     follow the new owner from then on. When a quorum has the log on disk, everything in it is
//     committed, and the candidate owns the room (Owned).
//  5. The owner numbers the turns that are proposed, and sends them to all members (Append). A turn
//     is committed when a quorum has it on disk (Committed). The owner's own replica need not be
//     part of this quorum.
//  6. A member that was away gets the turns that it lacks. It gets a snapshot instead if these
//     turns are no longer in memory, or if its log comes from another owner.
//  7. When the owner dies, the ring names another member, which begins at step 1. If the old owner
//     is still alive, the members refuse its messages, and it steps down (Deposed).
//
// # Why two owners can't both commit
//
// Ballots are ordered by the version of the ring under which they began (StartRing), then by epoch.
// Three rules hold:
//
//   - No two owners have the same StartRing and epoch. Under one version of the ring only one node
//     may become the owner, and a quorum can't promise the same epoch to two processes of that
//     node.
//   - A replica that follows an owner holds everything that was ever committed under lower ballots,
//     and nothing more will be committed under them. The reason is that an owner needs promises
//     before it sends its log to any member, and the members that promise overlap with every quorum
//     of every replica set on which lower ballots can commit. Older sets need not be asked if a
//     replica already follows an owner that has asked them.
//   - If two replicas follow the same owner, one log is the beginning of the other, because the
//     owner appends the same turns to both, each from where its log ends.
//
// When the ring changes but the room's replica set does not, the owner stays the owner, and the
// Ring of its ballot rises. StartRing does not change: it says which replica sets the owner has
// read.
//
// When the replica set changes and the same node should own the room, it needs a new ballot. If its own
// replica turns out to be the most up-to-date one, nobody else has committed anything meanwhile, and the
// room's code can go on as if nothing had happened (Acquire.Continue).
//
// # Why a confirmed read is current
//
// An owner may have been replaced without knowing it. Then turns may be committed that it does not
// know. With Confirm it asks the members whether its ballot is still the highest. The owner is
// confirmed when a quorum says yes, in a round that began after the question. Nothing is written
// for this.
//
// Suppose that a later owner had committed something before the question. Then members that overlap
// with every quorum of this owner had promised a higher ballot before that, and one of the members
// that said yes would be among them. But a promise is on disk before it is sent, and a member that
// lost its disk answers under another life, which does not count. So this member would have
// refused.
//
// # Damaged replicas
//
// A replica that has lost some of its data (a message, a key, a stored value) is replaced by a
// snapshot as soon as the room has an owner. Until then its data counts as lost, but its promises
// count.
//
// If more replicas are damaged than may be lost at once, the new owner begins with the best of
// them, and clients that ask for a missing message get a notice that it is gone. Nobody can know
// which stored values are missing, so an owner never begins with a replica whose storage is damaged
// (Torn). While committed turns may be on torn replicas only, nobody owns the room (ReasonTorn).
//
// # Lives: members that may have lost their newest writes
//
// A store that did not close cleanly gets a new life, because its newest writes may be missing
// without a trace. A replica set names the life of each member. A member that answers under another
// life is brought up to date, but its acknowledgements do not count until a new version of the ring
// names its new life.
//
// # Rooms that have nothing
//
// To read a room that does not exist must write nothing. So a candidate without a replica may peek:
// members that have nothing only say so, and promise nothing. If enough of them have answered, the
// room is Vacant, and the node confirms reads as an owner does. Any later owner has another version
// of the ring, and members that have promised something to it refuse the checks. Before the first
// turn, the node has to become the owner in the usual way.
//
// # Forgetting a room
//
// A deleted room has a last turn, which removes its contents. When every member has this turn, the
// owner may ask them to remove the replica with its fence (ForgetRoom). Until all have done so, a new
// owner begins either with the last turn or with nothing, which mean the same.
//
// A member that forgets a room keeps a floor (persistence.Floors) in place of its promise. It refuses
// epochs up to the floor for as long as it has nothing of the room. So late messages do not bring the
// room back, and the next owner has a higher epoch than all earlier ones. Only if the room has wholly
// other members by then, that is left to the clock.
//
// # What the caller has to ensure
//
// The caller may retire an old version of the ring only when no turn depends on it any more: every
// turn that a quorum of one of its replica sets may hold is also held by an owner that was
// established under the present ring. Say that the old set has n members and a quorum of W, and
// that t of its disks may be lost at once: n-W, or 1 if n is 2. Of the members, m did not report,
// and l of these are permanently lost; u reported under another life than the ring names. Then the
// ring may be retired when
//
//	W - m - min(u, t - l) >= 1
//
// for the reason given at readable. If l is more than t, some turns may be gone, and all members
// that are not permanently lost have to report.
//
// A member reports after it has made the present ring durable, and after every room that has
// anything on its disk, even if it is only a fence, was owned under that ring. (It may ignore
// writes that are still on their way to the disk. Before anything else is written, members promise
// the owner its epoch, and at least one of these members reports.)
//
// A replica may be deleted when Core.Removable returns true and the room is owned under the present
// ring.
//
// A room may be forgotten only while no node outside its replica set has a replica that could count
// again. So each node of the ring must have deleted the replicas that it need not hold, and a node
// that joins must delete those that the members do not have, before it becomes a member.
package replication
