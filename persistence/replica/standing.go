package replica

import (
	"github.com/cespare/xxhash/v2"

	"github.com/parlor-sse/parlor/persistence"
)

// Standing returns the fence of this node's replica of a room and the number of its newest turn,
// including writes that are still on their way to the disk. It may wait for the disk.
func (s *Set) Standing(key persistence.RoomKey) (fence persistence.Fence, turn uint64, err error) {
	sh := &s.shards[xxhash.Sum64String(key.Name)%uint64(len(s.shards))]
	sh.mu.RLock()
	r := sh.replicas[key]
	sh.mu.RUnlock()
	if r != nil {
		r.mu.Lock()
		inMemory := r.core != nil && !r.removed
		if inMemory {
			fence, turn = r.core.Standing()
		}
		r.mu.Unlock()
		if inMemory {
			return fence, turn, nil
		}
	}
	state, err := s.cfg.Store.Load(key) // a core leaves memory only when its writes are durable
	if err != nil {
		return fence, 0, err
	}
	return state.Fence, state.Turn, nil
}
