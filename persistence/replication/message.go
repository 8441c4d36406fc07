package replication

import "github.com/parlor-sse/parlor/persistence"

// Ballot identifies an ownership by its epoch and the process that asks for it. Two processes may
// choose the same epoch, but a quorum promises it to at most one of them.
type Ballot struct {
	Epoch  uint64
	Holder uint64 // incarnation of the candidate's process; not 0
	// Ring is the version of the ring that the holder knows now. When the ring changes and the
	// replica set does not, Ring rises.
	Ring uint64
	// StartRing is the version of the ring when the candidate asked for promises. It never
	// changes.
	StartRing uint64
}

// same reports whether both ballots identify the same ownership. Their Ring may differ.
func (b Ballot) same(o Ballot) bool { return b.Epoch == o.Epoch && b.Holder == o.Holder }

// Message is what the cores of one room send to each other. Messages may be lost, delayed, repeated
// and reordered. Everything that a message says about the sender's replica is durable before the
// message is sent. The contents of a message never change after that.
type Message interface{ message() }

// Messages of a candidate and their answers.
type (
	// Prepare asks a member to promise that it accepts nothing more from lower ballots.
	Prepare struct {
		Ballot Ballot
		Peek   bool // a member that has nothing of the room only says so
	}

	// Promise answers Prepare, and says what the replica holds.
	Promise struct {
		Ballot       Ballot
		Life         uint64
		Accepted     uint64 // epoch of the owner that the replica follows
		AcceptedRing uint64 // StartRing of that owner
		Birth        uint64
		Turn         uint64 // number of its newest turn
		Last         persistence.Position
		Bytes        uint64 // approximate size of a snapshot, which says how long to wait for it
		Damaged      bool   // some of the replica's data is missing
		Torn         bool   // the replica can't be used, but it does not count as empty
		Peeked       bool   // the replica has nothing, and has promised nothing
	}

	// Refuse answers any message whose ballot is too low.
	Refuse struct {
		Ballot   Ballot // the one that is refused
		Promised uint64 // epoch that was promised to another process
		Ring     uint64 // newest version of the ring that the refusing node knows
	}

	// Fetch asks a member that has promised for the contents of its replica. If the candidate's
	// own replica follows the same owner, it asks only for the turns after After.
	Fetch struct {
		Ballot   Ballot
		Accepted uint64 // owner that the candidate's replica follows; 0 asks for a snapshot
		After    uint64 // newest turn of the candidate's own replica
	}

	// Fetched answers Fetch.
	Fetched struct {
		Ballot   Ballot
		Accepted uint64
		Damaged  bool // some of the replica's data is missing
		Partial  bool // Turns has the turns after Fetch.After; Snapshot is empty
		Turns    []persistence.Turn
		Snapshot persistence.Snapshot
	}
)

// Messages of an owner and their answers.
type (
	// Sync gives a member the log with which the owner begins, either as the turns that the member
	// lacks or as a snapshot.
	Sync struct {
		Ballot Ballot
		Birth  uint64
		// BaseAccepted is the epoch of the owner that the member has followed. If it is 0, Turns
		// is empty and Snapshot replaces the member's log.
		BaseAccepted uint64
		BaseTurn     uint64 // newest turn of the member, after which Turns continue
		Turns        []persistence.Turn
		Snapshot     persistence.Snapshot
	}

	// Append gives the next turns to a member that follows the owner.
	Append struct {
		Ballot Ballot
		First  uint64 // number of the first turn
		Turns  []persistence.Turn
	}

	// Ack tells the owner that all turns up to Turn are durable.
	Ack struct {
		Ballot Ballot
		Life   uint64
		Turn   uint64
	}

	// Behind tells the owner that the member can't use the owner's last message, because it does
	// not continue the member's log.
	Behind struct {
		Ballot   Ballot
		Life     uint64
		Accepted uint64 // 0 if the member does not follow this owner
		Turn     uint64
	}

	// Check asks a member whether the ballot is still the highest that it knows.
	Check struct {
		Ballot Ballot
		Round  uint64 // number of the owner's round of checks, from 1
	}

	// Checked answers Check if the ballot is still the highest. Otherwise the answer is Refuse.
	Checked struct {
		Ballot Ballot
		Life   uint64
		Round  uint64
	}

	// Forget asks a member whose newest turn is Turn to remove its replica.
	Forget struct {
		Ballot Ballot
		Turn   uint64
	}

	// Forgot answers Forget.
	Forgot struct{ Ballot Ballot }
)

// Transfer brings a snapshot to a node that will become a member, or that lacks the room. It has no
// answer.
type Transfer struct {
	Accepted     uint64
	AcceptedRing uint64
	Birth        uint64
	Snapshot     persistence.Snapshot
	// Digest is empty, or the result of DigestOf for the snapshot, which then has only its head. It
	// serves a replica that has the same contents already. Any other replica ignores the message,
	// and Core.Needs tells that it needs the contents.
	Digest []byte
}

func (Prepare) message()  {}
func (Promise) message()  {}
func (Refuse) message()   {}
func (Fetch) message()    {}
func (Fetched) message()  {}
func (Sync) message()     {}
func (Append) message()   {}
func (Ack) message()      {}
func (Behind) message()   {}
func (Check) message()    {}
func (Checked) message()  {}
func (Forget) message()   {}
func (Forgot) message()   {}
func (Transfer) message() {}
