package serve

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/parlor-sse/parlor/actors"
)

// awakeHandler is the name of the handler with which a node lists the rooms that are awake there.
const awakeHandler = "awake"

type awakeQuery struct {
	After string `json:"after"`
	Limit int    `json:"limit"`
}

type awakePage struct {
	Rooms []actors.RoomInfo `json:"rooms"`
	More  bool              `json:"more"`
}

func (n *Node) answerAwake(_ context.Context, body []byte) ([]byte, error) {
	var q awakeQuery
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, err
	}
	rooms := n.opened.Load()
	if rooms == nil {
		return nil, errors.New("it is starting")
	}
	list, next := rooms.Rooms(q.After, max(1, q.Limit))
	return json.Marshal(awakePage{Rooms: list, More: next != ""})
}

// ClusterRooms is System.Rooms for all nodes that answer.
func (f front) ClusterRooms(ctx context.Context, after string, limit int) (rooms []actors.RoomInfo, next string) {
	query, _ := json.Marshal(awakeQuery{After: after, Limit: limit}) // text can always be converted
	members := f.Members().Members
	pages := make([]awakePage, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		asking.Go(func() {
			if answer, err := f.AskNode(ctx, m.Name, awakeHandler, query); err == nil {
				_ = json.Unmarshal(answer, &pages[i]) // then the page stays empty
			}
		})
	}
	asking.Wait()
	more := false
	for _, p := range pages {
		rooms, more = append(rooms, p.Rooms...), more || p.More
	}
	order := func(a, b actors.RoomInfo) int {
		return cmp.Or(strings.Compare(a.Room, b.Room), strings.Compare(a.Kind, b.Kind))
	}
	slices.SortFunc(rooms, order)
	rooms = slices.CompactFunc(rooms, func(a, b actors.RoomInfo) bool { return order(a, b) == 0 }) // it is moving
	if more || len(rooms) > limit {
		rooms = rooms[:min(len(rooms), limit)]
		next = rooms[len(rooms)-1].Room + "," + rooms[len(rooms)-1].Kind
	}
	return rooms, next
}
