package agree

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/parlor-sse/parlor/persistence/tick"
)

// pacedTransport sends each server one heartbeat for each tick. Raft would send about seven of them
// in each timeout, at random moments, and each one would wake two idle nodes.
type pacedTransport struct {
	*raft.NetworkTransport
	interval time.Duration
	ticks    sync.Map // by raft.ServerID; the channel of the first tick after its last heartbeat
}

// AppendEntries implements raft.Transport.
func (t *pacedTransport) AppendEntries(id raft.ServerID, to raft.ServerAddress, m *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
	t.pace(id, m)
	return t.NetworkTransport.AppendEntries(id, to, m, answer)
}

// pace waits until a message may be sent. A heartbeat that has missed its tick does not wait, so a
// slow answer does not make the leader look dead.
func (t *pacedTransport) pace(id raft.ServerID, m *raft.AppendEntriesRequest) {
	if m.PrevLogEntry > 0 || len(m.Entries) > 0 || m.LeaderCommitIndex > 0 { // not a heartbeat
		return
	}
	if next, ok := t.ticks.LoadAndDelete(id); ok {
		<-next.(<-chan time.Time)
	}
	t.ticks.Store(id, tick.Next(t.interval))
}
