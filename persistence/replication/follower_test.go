package replication_test

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

func TestPromiseWaitsForTheDisk(t *testing.T) {
	b := follower(t)
	c := ballot(9, 2, 1)
	sends, writes := b.do(replication.Receive{From: "a", Message: replication.Prepare{Ballot: c}})
	if len(sends) > 0 || writes != 1 {
		t.Fatalf("promises %v with %d writes under way", sends, writes)
	}
	if b.core.Idle() {
		t.Error("idle, although a write is pending")
	}
	promise := replication.Promise{Ballot: c, Life: 1, Accepted: 5, AcceptedRing: 1, Birth: 5, Turn: 2, Last: at(5, 2)}
	sends, _ = b.do(replication.Durable{N: 1})
	b.wantAnswer(sends, promise)
	if !b.core.Idle() {
		t.Error("not quiet")
	}
	b.wantAnswer(b.receive(replication.Prepare{Ballot: c}), promise) // repeated
}

func TestRefusals(t *testing.T) {
	rings := []replication.ReplicaSet{setOf(2, "a", "b", "c"), setOf(3, "a", "b", "d"), setOf(4, "a", "b", "c")}
	for name, tt := range map[string]struct {
		ballot  replication.Ballot
		refused bool
	}{
		"a lower epoch":                            {ballot(8, 1, 4), true},
		"the epoch, by its holder":                 {ballot(9, 2, 4), false},
		"the epoch, by another":                    {ballot(9, 3, 4), true},
		"a higher epoch":                           {ballot(10, 3, 4), false},
		"under the ring promised":                  {ballot(10, 3, 2), false},
		"under an older ring than promised":        {ballot(10, 3, 1), true},
		"under an older ring with other members":   {ballot(10, 3, 3), true},
		"under a newer ring than any known":        {ballot(10, 3, 99), false},
		"by a holder who was here under that ring": {replication.Ballot{Epoch: 10, Holder: 3, Ring: 4, StartRing: 1}, false},
	} {
		t.Run(name, func(t *testing.T) {
			b := newTestReplica(t, &persistence.State{Fence: persistence.Fence{Promised: 9, Holder: 2, Ring: 2}}, rings...)
			sends := b.receive(replication.Prepare{Ballot: tt.ballot})
			if len(sends) != 1 {
				t.Fatalf("sends %+v", sends)
			}
			refusal, refused := sends[0].Message.(replication.Refuse)
			if refused != tt.refused {
				t.Fatalf("refused %v: %+v", refused, sends)
			}
			if want := (replication.Refuse{Ballot: tt.ballot, Promised: 9, Ring: 4}); refused && refusal != want {
				t.Errorf("says %+v, want %+v", refusal, want)
			}
		})
	}
}

func TestRetiredRingIsRefused(t *testing.T) {
	b := newTestReplica(t, &persistence.State{}, setOf(5, "a", "b", "c"))
	c := ballot(10, 3, 4)
	b.wantAnswer(b.receive(replication.Prepare{Ballot: c}), replication.Refuse{Ballot: c, Ring: 5})
}

func TestSync(t *testing.T) {
	c := ballot(9, 2, 1)
	delta := replication.Sync{Ballot: c, Birth: 5, BaseAccepted: 5, BaseTurn: 2, Turns: turnsOf(rec(5, 3), rec(5, 4))}
	whole := replication.Sync{Ballot: c, Birth: 5,
		Snapshot: persistence.Snapshot{Head: headAt(5, 1), History: []persistence.Record{rec(5, 1)}}}

	t.Run("the rest", func(t *testing.T) {
		b := follower(t)
		e := b.core.Step(replication.Receive{From: "a", Message: delta})
		if n := len(e.Writes); n != 3 || e.Writes[0].Head.Turn != 3 || e.Writes[1].Head.Turn != 4 || e.Writes[2].Fence == nil {
			t.Fatalf("writes %+v, want two turns and then the fence", e.Writes)
		}
		if f := e.Writes[2].Fence; f.Accepted != 9 || f.Promised != 9 || f.Holder != 2 || f.Birth != 5 {
			t.Errorf("fence %+v", f)
		}
		sends, _ := b.do(replication.Durable{N: 2})
		b.wantAnswer(sends, nil)
		sends, _ = b.do(replication.Durable{N: 1})
		b.wantAnswer(sends, replication.Ack{Ballot: c, Life: 1, Turn: 4})
		b.wantAnswer(b.receive(delta), replication.Ack{Ballot: c, Life: 1, Turn: 4}) // repeated
	})
	t.Run("the rest of another copy", func(t *testing.T) {
		b := follower(t)
		other := delta
		other.BaseAccepted = 4
		b.wantAnswer(b.receive(other), replication.Behind{Ballot: c, Life: 1, Turn: 2})
		other = delta
		other.BaseTurn = 1
		b.wantAnswer(b.receive(other), replication.Behind{Ballot: c, Life: 1, Turn: 2})
	})
	t.Run("the whole, which is shorter", func(t *testing.T) {
		b := follower(t)
		b.wantAnswer(b.receive(whole), replication.Ack{Ballot: c, Life: 1, Turn: 1})
		b.wantAnswer(b.receive(replication.Append{Ballot: c, First: 2, Turns: turnsOf(rec(9, 2))}), replication.Ack{Ballot: c, Life: 1, Turn: 2})
		// A late message does not remove newer turns.
		b.wantAnswer(b.receive(whole), replication.Ack{Ballot: c, Life: 1, Turn: 2})
	})
}

func TestAppend(t *testing.T) {
	c := ballot(5, 1, 1)
	for name, tt := range map[string]struct {
		m    replication.Append
		want replication.Message
	}{
		"the next":       {replication.Append{Ballot: c, First: 3, Turns: turnsOf(rec(5, 3))}, replication.Ack{Ballot: c, Life: 1, Turn: 3}},
		"some known":     {replication.Append{Ballot: c, First: 2, Turns: turnsOf(rec(5, 2), rec(5, 3))}, replication.Ack{Ballot: c, Life: 1, Turn: 3}},
		"all known":      {replication.Append{Ballot: c, First: 1, Turns: turnsOf(rec(5, 1))}, replication.Ack{Ballot: c, Life: 1, Turn: 2}},
		"after a hole":   {replication.Append{Ballot: c, First: 4, Turns: turnsOf(rec(5, 4))}, replication.Behind{Ballot: c, Life: 1, Accepted: 5, Turn: 2}},
		"with a hole":    {replication.Append{Ballot: c, First: 3, Turns: turnsOf(rec(5, 3), rec(5, 5))}, nil},
		"of a later one": {replication.Append{Ballot: c, First: 3, Turns: turnsOf(rec(6, 3))}, nil},
		"of another ring": {replication.Append{Ballot: replication.Ballot{Epoch: 5, Holder: 1, Ring: 2, StartRing: 2}, First: 3, Turns: turnsOf(rec(5, 3))},
			replication.Behind{Ballot: ballot(5, 1, 2), Life: 1, Turn: 2}},
		"of one who was not followed": {replication.Append{Ballot: ballot(6, 1, 1), First: 3, Turns: turnsOf(rec(6, 3))},
			replication.Behind{Ballot: ballot(6, 1, 1), Life: 1, Turn: 2}},
		"of nobody": {replication.Append{Ballot: replication.Ballot{Epoch: 5, Ring: 1, StartRing: 1}}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			b := follower(t)
			b.wantAnswer(b.receive(tt.m), tt.want)
			if dropped := b.core.Dropped(); (dropped > 0) != (tt.want == nil) {
				t.Errorf("%d dropped", dropped)
			}
		})
	}
}

// TestOneAcknowledgementForManyWrites checks that the owner gets one acknowledgement for all writes
// that become durable together. The test reports three of five writes as durable, and then the
// other two.
func TestOneAcknowledgementForManyWrites(t *testing.T) {
	b := follower(t)
	c := ballot(5, 1, 1)
	for seq := uint64(3); seq <= 7; seq++ {
		sends, _ := b.do(replication.Receive{From: "a", Message: replication.Append{Ballot: c, First: seq, Turns: turnsOf(rec(5, seq))}})
		b.wantAnswer(sends, nil)
	}
	sends, _ := b.do(replication.Durable{N: 3})
	b.wantAnswer(sends, replication.Ack{Ballot: c, Life: 1, Turn: 5})
	sends, _ = b.do(replication.Durable{N: 2})
	b.wantAnswer(sends, replication.Ack{Ballot: c, Life: 1, Turn: 7})
}

func TestKeysGoWithTheirTurns(t *testing.T) {
	b := follower(t)
	c := ballot(5, 1, 1)
	key := persistence.KeyEntry{Slot: 70_000, Turn: 3, At: at(5, 3), Answer: []byte("yes")}
	turns := turnsOf(rec(5, 3), rec(5, 4))
	turns[0].Key = &key
	e := b.core.Step(replication.Receive{From: "a", Message: replication.Append{Ballot: c, First: 3, Turns: turns}})
	if len(e.Writes) != 2 || e.Writes[0].Turn.Key == nil || !reflect.DeepEqual(*e.Writes[0].Turn.Key, key) || e.Writes[1].Turn.Key != nil {
		t.Fatalf("writes %+v", e.Writes)
	}
	b.do(replication.Durable{N: 2})
	ask := replication.Fetch{Ballot: ballot(9, 2, 1)}
	sends := b.receive(ask)
	log := sends[0].Message.(replication.Fetched).Snapshot
	if !reflect.DeepEqual(log.Keys, []persistence.KeyEntry{key}) || len(log.History) != 4 {
		t.Errorf("fetched %+v", log)
	}
	ask.Accepted, ask.After = 5, 3
	rest := b.receive(ask)[0].Message.(replication.Fetched)
	if want := turnsOf(rec(5, 4)); !rest.Partial || !reflect.DeepEqual(rest.Turns, want) {
		t.Errorf("fetched the rest: %+v", rest)
	}
}

func TestTransfer(t *testing.T) {
	brought := func(ring, epoch, seq uint64) replication.Transfer {
		return replication.Transfer{Accepted: epoch, AcceptedRing: ring, Birth: 3, Snapshot: persistence.Snapshot{
			Head: headAt(epoch, seq), History: []persistence.Record{rec(epoch, seq)}}}
	}
	for name, tt := range map[string]struct {
		m     replication.Transfer
		taken bool
	}{
		"of a later owner":            {brought(1, 6, 1), true},
		"of a later ring":             {brought(2, 6, 1), true},
		"more of the same":            {brought(1, 5, 3), true},
		"the same":                    {brought(1, 5, 2), false},
		"less of the same":            {brought(1, 5, 1), false},
		"of an earlier owner, longer": {brought(1, 4, 99), false},
		"of nobody":                   {brought(1, 0, 3), false},
	} {
		t.Run(name, func(t *testing.T) {
			b := follower(t)
			sends, writes := b.do(replication.Receive{From: "a", Message: tt.m})
			if b.wantAnswer(sends, nil); (writes > 0) != tt.taken {
				t.Errorf("%d writes", writes)
			}
		})
	}
	t.Run("as a digest", func(t *testing.T) {
		b := follower(t)
		has := b.receive(replication.Fetch{Ballot: ballot(5, 1, 1)})[0].Message.(replication.Fetched).Snapshot
		same, other := digested(replication.Transfer{Accepted: 6, AcceptedRing: 1, Birth: 3, Snapshot: has}), digested(brought(1, 6, 2))
		for _, m := range []replication.Transfer{other, same} {
			before := b.core.Needs(m)
			e := b.core.Step(replication.Receive{From: "a", Message: m})
			taken := len(e.Writes) == 1 && e.Writes[0].Copy == nil && e.Writes[0].Fence.Accepted == 6
			if isSame := bytes.Equal(m.Digest, same.Digest); !before || taken != isSame || b.core.Needs(m) == isSame {
				t.Errorf("same contents %v: needed %v, %+v, and then needed %v", isSame, before, e.Writes, b.core.Needs(m))
			}
		}
	})
	t.Run("below a promise", func(t *testing.T) {
		b := follower(t)
		b.receive(replication.Prepare{Ballot: ballot(9, 2, 1)})
		if _, writes := b.do(replication.Receive{From: "a", Message: brought(1, 8, 9)}); writes > 0 {
			t.Error("taken")
		}
	})
	t.Run("and then its owner comes", func(t *testing.T) {
		b := follower(t)
		b.receive(brought(1, 6, 1))
		c := ballot(6, 4, 1)
		more := replication.Append{Ballot: c, First: 2, Turns: turnsOf(rec(6, 2))}
		b.wantAnswer(b.receive(more), replication.Behind{Ballot: c, Life: 1, Turn: 1})
		b.wantAnswer(b.receive(replication.Prepare{Ballot: c}),
			replication.Promise{Ballot: c, Life: 1, Accepted: 6, AcceptedRing: 1, Birth: 5, Turn: 1, Last: at(6, 1)})
		b.wantAnswer(b.receive(more), replication.Ack{Ballot: c, Life: 1, Turn: 2})
	})
}
