package room

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/persistence"
)

// UserKind is the kind of the rooms that limit a user to one stream. If a stream has to be its
// user's only one, its hub tells the user's room about it. The stream gets no messages of that
// room. The room tells the hubs which streams are not the newest. It stores nothing, because the
// hubs send their streams again to each new owner.
const UserKind = "parlor.user"

// OfUser returns the room of a user. Its name does not reveal who the user is.
func OfUser(user string) persistence.RoomKey {
	sum := sha256.Sum256([]byte(user))
	return persistence.RoomKey{Kind: UserKind, Name: hex.EncodeToString(sum[:16])}
}

// replaceOlder ends all streams of a user except the newest. All owners agree on which of two
// streams is newer. So an owner that knows only some of the streams, or that is no longer the
// owner, never ends the one that has to stay.
func (r *room) replaceOlder() {
	newest := newestOf(r.streams)
	for node, older := range olderThan(newest, r.streams) {
		if link, attached := r.hubs[node]; attached {
			r.toHub(node, link, hub.CloseStreams{Replaced: older, By: hub.StreamID(newest.Node, newest.ID)})
		}
	}
}

// newestOf returns the stream that began last.
func newestOf(streams map[string]map[uint64]*hub.Listener) (newest hub.Person) {
	for node, atNode := range streams {
		for _, l := range atNode {
			if p := (hub.Person{Listener: *l, Node: node}); newest.Node == "" || hub.ComparePeople(newest, p) < 0 {
				newest = p
			}
		}
	}
	return newest
}

// olderThan returns the ids of all streams except the newest, by node.
func olderThan(newest hub.Person, streams map[string]map[uint64]*hub.Listener) map[string][]uint64 {
	older := make(map[string][]uint64)
	for node, atNode := range streams {
		for id := range atNode {
			if node != newest.Node || id != newest.ID {
				older[node] = append(older[node], id)
			}
		}
	}
	return older
}
