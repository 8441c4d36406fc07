// Package cluster decides which nodes are members, and which member owns a room.
//
// A Ring is the agreed, numbered list of members. From the ring alone, every node computes by
// rendezvous hashing which members have replicas of a room, and which of them owns it. The ring of
// a single node has one member.
//
// In a cluster, package gossip reports which nodes are alive, and package watch detects crashes
// earlier. Both decide nothing. Package agree makes ring changes from their reports, one at a time.
// A majority has to agree to each change by Raft, so a minority changes nothing. Type Cluster
// connects these packages, and is what the rest of the program uses. Each of its jobs is a type:
//
//	joiner         forms or joins a cluster, and refuses nodes that do not fit
//	tracker        knows from gossip which nodes are alive, and since when others are not
//	crashDetector  finds processes that have ended
//	reporter       reports crashes and finished hand-overs to the leader
//	leader         proposes changes while this node leads
//	leaderContact  knows whether there is a leader, and asks other nodes if it can't be reached
//	published      saves each agreed document, and makes the View from it
//
// After a ring change, the rooms still have to move. So the old ring stays in the View until its
// members have handed over their rooms. Until then, an operation on a room needs answers from a
// majority of its replicas in every ring of the View.
package cluster
