package rpc_test

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

var lobby = persistence.RoomKey{Kind: "room", Name: "lobby"}

func position(epoch, seq uint64) persistence.Position {
	return persistence.Position{Epoch: epoch, Seq: seq}
}

// turns returns one turn of each kind.
func turns() []persistence.Turn {
	return []persistence.Turn{
		{Records: []persistence.Record{
			{Position: position(7, 1), Time: -3, Event: "broadcast", Data: []byte(`{"a":1}`)},
			{Position: position(7, 2), Data: []byte("\xff")},
		}},
		{
			Key: &persistence.KeyEntry{Slot: 9, Hash: [16]byte{1}, Body: [16]byte{2}, Turn: 2, At: position(7, 2), Time: 5, Answer: []byte("ok")},
			Change: &persistence.Change{
				Clear: true, Puts: []persistence.Item{{Key: "a", Value: []byte("1")}, {Key: "b\xff", Value: []byte{0}}},
				Deletes: []string{"c"}, Alarm: &persistence.Alarm{At: 6, Retry: 1},
			},
		},
		{Change: &persistence.Change{Alarm: &persistence.Alarm{}}}, // removes the alarm
	}
}

func snapshot(items int) persistence.Snapshot {
	c := persistence.Snapshot{
		Head: persistence.Head{
			Turn: 3, Uneven: true, Last: position(7, 2), Lineage: persistence.Lineage{{Epoch: 6, First: 1}, {Epoch: 7, First: 2}},
			Alarm: persistence.Alarm{At: 8}, Items: uint64(items), Bytes: 99,
		},
		History: turns()[0].Records, Keys: []persistence.KeyEntry{*turns()[1].Key},
	}
	var stored []persistence.Item
	for i := range items {
		stored = append(stored, persistence.Item{Key: fmt.Sprintf("%06d", i), Value: bytes.Repeat([]byte{byte(i)}, 100)})
	}
	if items > 0 {
		c.Storage = persistence.NewStorage(stored)
	}
	return c
}

// TestReplicationMessages checks that all messages between replicas arrive as they were sent.
func TestReplicationMessages(t *testing.T) {
	b := replication.Ballot{Epoch: 1, Holder: 2, Ring: 3, StartRing: 4}
	for _, m := range []replication.Message{
		replication.Prepare{Ballot: b},
		replication.Promise{Ballot: b, Life: 1, Accepted: 2, AcceptedRing: 3, Birth: 4, Turn: 5, Last: position(6, 7), Bytes: 8, Damaged: true, Torn: true},
		replication.Refuse{Ballot: b, Promised: 1, Ring: 2},
		replication.Fetch{Ballot: b, Accepted: 1, After: 2},
		replication.Fetched{Ballot: b, Accepted: 1, Damaged: true, Partial: true, Turns: turns()},
		replication.Fetched{Ballot: b, Accepted: 1, Snapshot: snapshot(0)},
		replication.Sync{Ballot: b, Birth: 1, BaseAccepted: 2, BaseTurn: 3, Turns: turns()},
		replication.Sync{Ballot: b, Birth: 1, Snapshot: snapshot(3)},
		replication.Append{Ballot: b, First: 1, Turns: turns()},
		replication.Ack{Ballot: b, Life: 1, Turn: 2},
		replication.Behind{Ballot: b, Life: 1, Accepted: 2, Turn: 3},
		replication.Check{Ballot: b, Round: 1},
		replication.Checked{Ballot: b, Life: 1, Round: 2},
		replication.Transfer{Accepted: 1, AcceptedRing: 2, Birth: 3, Snapshot: snapshot(5000)},
		replication.Transfer{Accepted: 1, AcceptedRing: 2, Snapshot: persistence.Snapshot{Head: snapshot(3).Head}, Digest: []byte{1, 2}},
	} {
		got, err := sent(t, m)
		if err != nil {
			t.Errorf("%T: %v", m, err)
		} else if !equal(m, got) {
			t.Errorf("%T was sent, and this arrived:\n%+v\n%+v", m, m, got)
		}
	}
}

// sent returns a message as it arrives at another node.
func sent(t testing.TB, m replication.Message) (replication.Message, error) {
	b, err := rpc.MarshalReplicate(lobby, m)
	if err != nil {
		t.Fatal(err)
	}
	room, arrived, other, err := rpc.UnmarshalReplicate(b)
	if room != lobby || other != nil {
		t.Errorf("message for %v, or %v, want one for %v", room, other, lobby)
	}
	return arrived, err
}

// TestOtherMessagesToReplicas checks that a used envelope adds nothing to the next message.
func TestOtherMessagesToReplicas(t *testing.T) {
	if _, err := sent(t, hot()); err != nil {
		t.Fatal(err)
	}
	want := rpc.ToReplicaOf(&rpc.Adopt{Ring: 3, Rooms: rpc.KeysOf([]persistence.RoomKey{lobby})})
	b, _ := rpc.Marshal(want)
	if _, m, got, err := rpc.UnmarshalReplicate(b); m != nil || err != nil || !proto.Equal(got, want) {
		t.Errorf("got %v, %v and error %v, want only %v", m, got, err, want)
	}
	newer := protowire.AppendBytes(protowire.AppendTag(nil, 99, protowire.BytesType), nil)
	if room, m, _, err := rpc.UnmarshalReplicate(newer); room.Name != "" || m != nil || !errors.Is(err, rpc.ErrUnknown) {
		t.Errorf("a message of a newer version is %v for %v, error %v, want ErrUnknown", m, room, err)
	}
}

// equal compares messages, with the contents of the storages in their snapshots.
func equal(a, b replication.Message) bool {
	itemsIn := func(m replication.Message) (replication.Message, []persistence.Item) {
		v := reflect.New(reflect.TypeOf(m)).Elem()
		v.Set(reflect.ValueOf(m))
		c := v.FieldByName("Snapshot")
		if !c.IsValid() {
			return m, nil
		}
		var items []persistence.Item
		c.Addr().Interface().(*persistence.Snapshot).Storage.Ascend("", func(it persistence.Item) bool {
			items = append(items, it)
			return true
		})
		c.FieldByName("Storage").SetZero()
		return v.Interface().(replication.Message), items
	}
	a, itemsA := itemsIn(a)
	b, itemsB := itemsIn(b)
	return reflect.DeepEqual(a, b) && reflect.DeepEqual(itemsA, itemsB)
}

// TestTurnsThatNoRoomMakes checks that turns are refused which no store would accept.
func TestTurnsThatNoRoomMakes(t *testing.T) {
	put := func(items ...persistence.Item) persistence.Turn {
		return persistence.Turn{Change: &persistence.Change{Puts: items}}
	}
	for what, turn := range map[string]persistence.Turn{
		"hole":            {Records: []persistence.Record{{Position: position(1, 1)}, {Position: position(1, 3)}}},
		"no epoch":        {Records: []persistence.Record{{Position: position(0, 1)}}},
		"long event":      {Records: []persistence.Record{{Position: position(1, 1), Event: strings.Repeat("e", persistence.MaxEventBytes+1)}}},
		"key of no turn":  {Key: &persistence.KeyEntry{}},
		"items unordered": put(persistence.Item{Key: "b"}, persistence.Item{Key: "a"}),
		"big value":       put(persistence.Item{Key: "k", Value: make([]byte, persistence.MaxValueBytes+1)}),
		"alarm":           {Change: &persistence.Change{Alarm: &persistence.Alarm{At: -1}}},
	} {
		m := replication.Append{First: 1, Turns: []persistence.Turn{{}, turn}}
		if got, err := sent(t, m); err == nil {
			t.Errorf("%s: %+v came in", what, got)
		}
	}
}

// FuzzReplicate decodes arbitrary bytes. The result has to be an error, or a message that can be
// sent again.
func FuzzReplicate(f *testing.F) {
	for _, m := range []replication.Message{
		replication.Append{First: 1, Turns: turns()}, replication.Transfer{Snapshot: snapshot(2)}, replication.Check{Round: 1},
	} {
		b, err := rpc.MarshalReplicate(lobby, m)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		_, m, other, err := rpc.UnmarshalReplicate(b)
		if err != nil || other != nil {
			return
		}
		again, err := sent(t, m)
		if err != nil || !equal(m, again) {
			t.Errorf("%+v became %+v: %v", m, again, err)
		}
	})
}

// hot returns what a busy room sends to its replicas.
func hot() replication.Message {
	return replication.Append{
		Ballot: replication.Ballot{Epoch: 1_700_000_000_000, Holder: 1 << 63, Ring: 3, StartRing: 3}, First: 42,
		Turns: []persistence.Turn{{Records: []persistence.Record{{
			Position: position(1_700_000_000_000, 42), Time: 1_700_000_000_123, Event: "broadcast", Data: bytes.Repeat([]byte("x"), 200),
		}}}},
	}
}

func BenchmarkReplicate(b *testing.B) {
	m := hot()
	b.ReportAllocs()
	for b.Loop() {
		if _, err := sent(b, m); err != nil {
			b.Fatal(err)
		}
	}
}
