package serve

import (
	"fmt"
	"time"

	"github.com/parlor-sse/parlor/cluster"
)

// damagedTable is the trouble of a node with a damaged table. Other nodes see it too.
const damagedTable = "a table of its store is damaged"

// damageReminder is the time between two lines in the log about a damaged table.
const damageReminder = 10 * time.Minute

// damageRemedy says what to do about a damaged store.
func (n *Node) damageRemedy() string {
	if n.cfg.cluster != "" {
		return fmt.Sprintf("if the other nodes work, stop this one, empty %s and start it again: it copies its rooms from them", n.cfg.data)
	}
	return fmt.Sprintf("stop this server, and make a new data directory from a backup with parlor restore; "+
		"or save the sound rooms with parlor backup --data %s FILE, and then parlor restore --partial --data NEW FILE", n.cfg.data)
}

// damageWatch reports a damaged table of the store.
type damageWatch struct{ logged time.Time }

// trouble returns damagedTable if the node should leave its rooms to others. A node that nobody can
// replace goes on, because most of its rooms are sound.
func (w *damageWatch) trouble(n *Node) string {
	damage := n.store.Damage()
	if damage == nil {
		return ""
	}
	if time.Since(w.logged) > damageReminder {
		w.logged = time.Now()
		go n.log.Error("the store is damaged: "+n.damageRemedy(), "err", damage)
	}
	if n.cluster == nil || needed(n.cfg.node, n.cluster.View(), n.cluster.Members()) {
		return ""
	}
	return damagedTable
}

// needed reports whether the node is a holder of the ring, and most holders would not work without
// it. Of two damaged nodes, the one with the lower name steps aside. Otherwise each would step aside,
// see that the other has done the same, and return.
func needed(self string, v *cluster.View, members []cluster.MemberStatus) bool {
	if v == nil {
		return false
	}
	holds := func(name string) bool {
		m := v.Ring().Member(name)
		return m != nil && m.Holds()
	}
	working := 0
	for _, m := range members {
		if m.Name != self && holds(m.Name) && m.Here && (m.Trouble == "" || m.Trouble == damagedTable && m.Name > self) {
			working++
		}
	}
	return holds(self) && 2*working <= v.Ring().Holders()
}
