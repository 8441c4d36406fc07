// Package rebalance says which node owns a room, and moves rooms when the ring changes.
//
// After a change of members, two rings count. Every node that stores rooms offers those whose
// replica set has changed to their new owners. The new owner makes each room safe, which means that
// most nodes of its new replica set have it, and then confirms this. When a node has nothing left
// to offer, it tells the cluster. When all nodes have done so, the older ring ends. In the end,
// each node deletes the rooms that do not belong to it any more.
//
// A room of which too few replicas are here is not offered. It waits, and the older ring continues to
// count for it alone. The nodes count such rooms for operators.
//
// A node takes no copy of a further room if that would leave less than a reserve of its disk free. It
// gets these rooms when there is space again.
//
// A node that joins, or that was restarted, is a learner until it has the rooms that it will hold.
// It gets digests of them from their owners, page by page. If its disk has the same contents of a
// room, only the fence is written, so that the replica follows the present owner. Otherwise the
// learner copies the room. A learner whose disk has nothing asks for the contents at once. The learner
// deletes the replicas that the owners do not list, so that no deleted room returns with it.
package rebalance
