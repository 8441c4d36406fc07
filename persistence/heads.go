package persistence

import "errors"

// HeadStore is a Store that can list the heads of its rooms without loading the rooms.
type HeadStore interface {
	// Heads is like Store.Rooms, but yields the head of each room. The head is zero for a room that
	// has only a fence. A room whose head is damaged is left out.
	Heads(from RoomKey, yield func(RoomKey, Head) bool) error
}

// Heads does what HeadStore.Heads does, for any store.
func Heads(s Store, from RoomKey, yield func(RoomKey, Head) bool) error {
	if heads, ok := s.(HeadStore); ok {
		return heads.Heads(from, yield)
	}
	var failed error
	err := s.Rooms(from, func(room RoomKey, _ Position) bool {
		state, err := s.Load(room)
		if err == nil {
			return yield(room, state.Head)
		}
		if !errors.Is(err, ErrCorrupt) {
			failed = err
		}
		return failed == nil
	})
	return errors.Join(err, failed)
}
