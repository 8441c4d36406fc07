package actors

import (
	"context"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// Info describes a room. If the room sleeps, it wakes up.
func (s *System) Info(ctx context.Context, key persistence.RoomKey) (RoomInfo, error) {
	answer, err := s.read(ctx, &rpc.Request{Room: rpc.KeyOf(key), Kind: &rpc.Request_Describe{Describe: &rpc.DescribeRoom{}}})
	if err != nil {
		return RoomInfo{}, err
	}
	return infoOf(key, answer.GetDescription()), nil
}

func infoOf(key persistence.RoomKey, d *rpc.Description) RoomInfo {
	info := RoomInfo{
		Room: key.Name, Kind: key.Kind, DurableObjectID: key.ObjectID(), Owner: d.GetOwner(),
		Epoch: d.GetEpoch(), Seq: d.GetSeq(), ID: d.GetId(), ConnectionCount: int(d.GetConnections()), History: int(d.GetHistory()),
		IdleSeconds: (time.Duration(d.GetIdleMillis()) * time.Millisecond).Seconds(),
		StoredItems: int(d.GetItems()), StoredBytes: int(d.GetBytes()),
	}
	if d.GetAlarm() != 0 {
		info.Alarm = Timestamp(time.UnixMilli(d.GetAlarm()))
	}
	return info
}

// History returns the messages that a room keeps, the oldest first. They must not be changed.
func (s *System) History(ctx context.Context, key persistence.RoomKey) ([]persistence.Record, error) {
	answer, err := s.read(ctx, &rpc.Request{Room: rpc.KeyOf(key), Kind: &rpc.Request_History{History: &rpc.ReadHistory{}}})
	if err != nil {
		return nil, err
	}
	return rpc.Records(answer.GetHistory().GetRecords()), nil
}

// Subscribers returns who listens to a room, at all nodes, the oldest stream first, and the number
// of streams. The list ends after MaxSubscribers, or after about 1 MiB. If the room sleeps, it
// wakes up. Errors are ErrBadRoom, ErrNoKind, ErrOverloaded, ErrNotStarted and ErrUnavailable.
func (s *System) Subscribers(ctx context.Context, key persistence.RoomKey) (list []Subscriber, total int, err error) {
	answer, err := s.read(ctx, &rpc.Request{Room: rpc.KeyOf(key), Kind: &rpc.Request_Subscribers{Subscribers: &rpc.ListSubscribers{}}})
	if err != nil {
		return nil, 0, err
	}
	return subscribersOf(rpc.People(answer.GetSubscribers().GetSubscribers())), int(answer.GetSubscribers().GetTotal()), nil
}

// Disconnect ends the streams of a client on a room, at all nodes, and returns how many there were.
// An EventSource connects again. Errors are those of Subscribers.
func (s *System) Disconnect(ctx context.Context, key persistence.RoomKey, client string) (int, error) {
	if len(client) > persistence.MaxNameBytes {
		return 0, nil // no client has such an id
	}
	answer, err := s.read(ctx, &rpc.Request{Room: rpc.KeyOf(key), Kind: &rpc.Request_Disconnect{Disconnect: &rpc.Disconnect{Client: client}}})
	if err != nil {
		return 0, err
	}
	return int(answer.GetDisconnected().GetStreams()), nil
}

// Rooms lists the rooms that are awake on this node by name, up to limit of those after the given
// name. It also returns the name from which to continue, or "" at the end.
func (s *System) Rooms(after string, limit int) ([]RoomInfo, string) {
	page, next := s.rooms.List(after, limit)
	infos := make([]RoomInfo, len(page))
	for i, r := range page {
		infos[i] = infoOf(r.Key, r.Describe(s.cfg.Node))
	}
	return infos, next
}

// Stats counts what this node has.
func (s *System) Stats() Stats {
	rooms, _ := s.rooms.Count()
	return Stats{Streams: int(s.engine.Stats().Streams), Rooms: rooms, Outlets: s.hubs.Count()}
}
