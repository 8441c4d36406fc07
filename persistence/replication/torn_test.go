package replication_test

import (
	"testing"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

// stored returns the head of a room that has stored one item of 5 bytes, and has no message.
func stored(turn uint64) persistence.Head {
	return persistence.Head{Turn: turn, Uneven: true, Items: 1, Bytes: 5}
}

func items() *persistence.Storage {
	return persistence.NewStorage([]persistence.Item{{Key: "k", Value: []byte("1234")}})
}

func fenceOf(epoch, ring uint64) persistence.Fence {
	return persistence.Fence{Promised: epoch, Holder: 1, Ring: ring, Accepted: epoch, AcceptedRing: ring, Birth: epoch}
}

// tornState returns what a store loads for a room whose items are damaged.
func tornState(turn uint64) *persistence.State {
	return &persistence.State{Head: stored(turn), Fence: fenceOf(5, 1), Damaged: true, Torn: true}
}

func TestTornReplicaGivesNothing(t *testing.T) {
	for name, state := range map[string]*persistence.State{
		"items are missing": tornState(7),
		"the newest message is missing, from a room with items": {
			Head: persistence.Head{Turn: 7, Uneven: true, Last: at(5, 2), Lineage: persistence.Lineage{{Epoch: 5, First: 1}}, Items: 1, Bytes: 5},
			Keys: []persistence.KeyEntry{{Turn: 1}}, Storage: items(), Fence: fenceOf(5, 1), Damaged: true,
		},
		"the newest message is missing, from a room with an alarm": {
			Head:  persistence.Head{Turn: 7, Uneven: true, Last: at(5, 2), Lineage: persistence.Lineage{{Epoch: 5, First: 1}}, Alarm: persistence.Alarm{At: 1}},
			Fence: fenceOf(5, 1), Damaged: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newTestReplica(t, state)
			c := ballot(9, 2, 1)
			promise := replication.Promise{Ballot: c, Life: 1, Accepted: 5, AcceptedRing: 1, Birth: 5, Turn: 7, Damaged: true, Torn: true}
			b.wantAnswer(b.receive(replication.Prepare{Ballot: c}), promise)
			b.wantAnswer(b.receive(replication.Fetch{Ballot: c}), promise)
			b.wantAnswer(b.receive(replication.Fetch{Ballot: c, Accepted: 5}), promise)
			b.wantAnswer(b.receive(replication.Append{Ballot: ballot(9, 2, 1), First: 8, Turns: turnsOf(rec(9, 3))}),
				replication.Behind{Ballot: c, Life: 1})

			whole := persistence.Snapshot{Head: stored(6), Storage: items()}
			if _, writes := b.do(replication.Receive{From: "a", Message: replication.Transfer{Accepted: 5, AcceptedRing: 1, Snapshot: whole}}); writes > 0 {
				t.Error("accepts a snapshot that holds less than it did")
			}
			b.wantAnswer(b.receive(replication.Sync{Ballot: c, Birth: 5, Snapshot: whole}), replication.Ack{Ballot: c, Life: 1, Turn: 6})
			sends := b.receive(replication.Fetch{Ballot: c})
			if f := sends[0].Message.(replication.Fetched); f.Damaged || f.Snapshot.Storage.Len() != 1 {
				t.Errorf("after the snapshot it gives %+v", f)
			}
		})
	}
}

// electionCase has the promises that a candidate gets, some of them from torn and damaged replicas,
// and what the candidate has to do.
type electionCase struct {
	own      *persistence.State
	members  string
	promises map[string]replication.Promise
	fetches  string // node from which it fetches; "" for none
	deposed  bool
}

func electionCases() map[string]electionCase {
	promise := func(turn uint64) replication.Promise {
		return replication.Promise{Life: 1, Accepted: 5, AcceptedRing: 1, Birth: 5, Turn: turn}
	}
	torn := func(turn uint64) replication.Promise {
		p := promise(turn)
		p.Damaged, p.Torn = true, true
		return p
	}
	damaged := func(turn uint64) replication.Promise {
		p := promise(turn)
		p.Damaged = true
		return p
	}
	alone := torn(3)
	alone.AcceptedRing = 0
	return map[string]electionCase{
		"the only one":                {own: tornState(7), members: "a", deposed: true},
		"both":                        {own: tornState(7), members: "ab", promises: map[string]replication.Promise{"b": torn(7)}, deposed: true},
		"one of two, the other whole": {own: tornState(7), members: "ab", promises: map[string]replication.Promise{"b": promise(6)}, fetches: "b"},
		"one of three, the others whole": {own: tornState(7), members: "abc",
			promises: map[string]replication.Promise{"b": promise(6), "c": promise(5)}, fetches: "b"},
		"one of three, one silent": {own: tornState(7), members: "abc",
			promises: map[string]replication.Promise{"b": promise(7)}},
		"two of three, the third holds less": {own: tornState(7), members: "abc",
			promises: map[string]replication.Promise{"b": torn(7), "c": promise(6)}, deposed: true},
		"two of three, the third holds as much": {own: tornState(7), members: "abc",
			promises: map[string]replication.Promise{"b": torn(7), "c": promise(7)}, fetches: "c"},
		"two of three, the third is damaged and holds as much": {own: tornState(7), members: "abc",
			promises: map[string]replication.Promise{"b": torn(7), "c": damaged(7)}, fetches: "c"},
		"that of a node that was alone": {own: &persistence.State{}, members: "abc",
			promises: map[string]replication.Promise{"b": alone, "c": {Life: 1}}, deposed: true},
		"damaged, the others whole": {own: &persistence.State{}, members: "abc",
			promises: map[string]replication.Promise{"b": damaged(8), "c": promise(7)}, fetches: "c"},
		"two damaged, one less": {own: &persistence.State{}, members: "abc",
			promises: map[string]replication.Promise{"b": damaged(8), "c": damaged(7)}, fetches: "b"},
	}
}

func TestTornDoesNotCountAsEmpty(t *testing.T) {
	for name, tt := range electionCases() {
		t.Run(name, func(t *testing.T) {
			var names []string
			for _, r := range tt.members {
				names = append(names, string(r))
			}
			d := newTestOwnerOf(t, setOf(1, names...), tt.own, replication.Options{})
			d.do(replication.Acquire{Now: 9})
			for _, from := range names {
				if p, ok := tt.promises[from]; ok {
					p.Ballot = d.ballot
					d.receive(from, p)
				}
			}
			if gone := len(d.events) == 1 && d.events[0] == (replication.Deposed{Reason: replication.ReasonTorn}); gone != tt.deposed {
				t.Errorf("says %+v", d.events)
			}
			for _, n := range names {
				if asked := len(sent[replication.Fetch](d, n)); (asked > 0) != (n == tt.fetches) {
					t.Errorf("fetches from %s %d times", n, asked)
				}
			}
		})
	}
}

// TestCandidateWaitsForSilentMember checks that a candidate waits for a member that does not
// answer, because that member may have a whole replica. The only member of the old set has a torn
// one.
func TestCandidateWaitsForSilentMember(t *testing.T) {
	for _, comes := range []bool{true, false} {
		d := newTestOwnerOf(t, setOf(1, "a"), tornState(7), replication.Options{})
		d.do(replication.Configure{ReplicaSets: []replication.ReplicaSet{setOf(1, "a"), setOf(2, "a", "b", "c", "d", "e")}})
		d.do(replication.Acquire{Now: 9})
		for _, from := range []string{"b", "c", "d"} {
			d.receive(from, replication.Promise{Ballot: d.ballot, Life: 1})
		}
		if len(d.events) > 0 {
			t.Fatalf("says %+v", d.events)
		}
		if comes {
			d.receive("e", replication.Promise{Ballot: d.ballot, Life: 1, Accepted: 5, AcceptedRing: 1, Birth: 5, Turn: 7})
			if len(sent[replication.Fetch](d, "e")) != 1 {
				t.Errorf("asks %+v", d.sends)
			}
			continue
		}
		ticks := 0
		for ; len(d.events) == 0 && ticks < 1000; ticks++ {
			d.do(replication.Tick{Now: 9})
		}
		if len(d.events) != 1 || d.events[0] != (replication.Deposed{Reason: replication.ReasonTorn}) || ticks != 101 {
			t.Errorf("%+v after %d ticks", d.events, ticks)
		}
	}
}

// TestTornReplicaOfTheOnlyMember checks a room that had three members and now has only one of them.
// The replica of this member is torn, so it has to fetch that of a former member.
func TestTornReplicaOfTheOnlyMember(t *testing.T) {
	d := newTestOwnerOf(t, setOf(1, "a"), tornState(7), replication.Options{})
	d.do(replication.Configure{ReplicaSets: []replication.ReplicaSet{setOf(1, "a", "b", "c"), setOf(2, "a")}})
	d.do(replication.Acquire{Now: 9})
	for _, from := range []string{"b", "c"} {
		d.receive(from, replication.Promise{Ballot: d.ballot, Life: 1, Accepted: 5, AcceptedRing: 1, Birth: 5, Turn: 6})
	}
	if asked := sent[replication.Fetch](d, "b"); len(asked) != 1 || len(d.events) > 0 {
		t.Errorf("asks %+v, says %+v", asked, d.events)
	}
}

// TestDamageBetweenPromiseAndFetch checks that a candidate chooses again if a replica turns out to
// be damaged after its promise, because its node has restarted.
func TestDamageBetweenPromiseAndFetch(t *testing.T) {
	for name, damage := range map[string]func(*replication.Promise, *replication.Fetched) replication.Message{
		"with the copy": func(_ *replication.Promise, f *replication.Fetched) replication.Message {
			f.Damaged = true
			return *f
		},
		"with another promise": func(p *replication.Promise, _ *replication.Fetched) replication.Message {
			p.Damaged, p.Torn = true, true
			return *p
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := newTestOwner(t, setOf(1, "a", "b", "c"))
			d.do(replication.Acquire{Now: 9})
			p := replication.Promise{Ballot: d.ballot, Life: 1, Accepted: 5, AcceptedRing: 1, Birth: 5, Turn: 2, Last: at(5, 2)}
			f := replication.Fetched{Ballot: d.ballot, Accepted: 5, Snapshot: persistence.Snapshot{Head: headAt(5, 2), History: []persistence.Record{rec(5, 2)}}}
			d.receive("b", p)
			if len(sent[replication.Fetch](d, "b")) != 1 {
				t.Fatalf("asks %+v", d.sends)
			}
			d.receive("b", damage(&p, &f))
			if len(d.sends)+len(d.events) > 0 {
				t.Fatalf("goes on with one whole replica of three: %+v", d.sends)
			}
			less := replication.Promise{Ballot: d.ballot, Life: 1, Accepted: 5, AcceptedRing: 1, Birth: 5, Turn: 1, Last: at(5, 1)}
			d.receive("c", less)
			if len(sent[replication.Fetch](d, "c")) != 1 {
				t.Errorf("asks %+v", d.sends)
			}
		})
	}
}

func TestRoomWithoutAMessageIsNotEmpty(t *testing.T) {
	s := &persistence.State{Head: stored(3), Storage: items()}
	b := newTestReplicaOf(t, replication.Options{}, s)
	if f := b.core.Fence(); f != (persistence.Fence{Promised: 1, Accepted: 1, Birth: 1}) {
		t.Fatalf("fence %+v", f)
	}
	if f := replication.StandaloneFence(s, 77); f.Accepted != 77 || f.Promised != 77 || f.Birth != 77 {
		t.Errorf("on a store of life 77: fence %+v", f)
	}
	c := ballot(9, 2, 1)
	b.wantAnswer(b.receive(replication.Prepare{Ballot: c}), replication.Promise{Ballot: c, Life: 1, Accepted: 1, Birth: 1, Turn: 3})
	f := b.receive(replication.Fetch{Ballot: c})[0].Message.(replication.Fetched)
	if f.Snapshot.Turn != 3 || f.Snapshot.Storage.Len() != 1 {
		t.Errorf("gives %+v", f)
	}
	// If the store can't read even the fence, nobody knows what the replica has promised.
	mute := newTestReplica(t, &persistence.State{Damaged: true})
	mute.wantAnswer(mute.receive(replication.Prepare{Ballot: c}), nil)
	torn := newTestReplica(t, &persistence.State{Head: stored(3), Damaged: true, Torn: true})
	torn.wantAnswer(torn.receive(replication.Prepare{Ballot: c}),
		replication.Promise{Ballot: c, Life: 1, Accepted: 1, Birth: 1, Turn: 3, Damaged: true, Torn: true})
}
