package rpc

import (
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

// ErrUnknown means that only newer versions know this kind of message.
var ErrUnknown = errors.New("message of an unknown kind")

// ReplicateOf converts a message from one replica of a room to another, to send it.
func ReplicateOf(room persistence.RoomKey, m replication.Message) *Replicate {
	e := new(envelope).link()
	e.fill(room, m)
	return &e.replicate
}

// fill converts the message into the envelope, whose parts must be linked.
func (e *envelope) fill(room persistence.RoomKey, m replication.Message) {
	r := &e.replicate
	e.room = RoomKey{Kind: room.Kind, Name: room.Name}
	under := func(b replication.Ballot) {
		e.ballot = Ballot{Epoch: b.Epoch, Holder: b.Holder, Ring: b.Ring, StartRing: b.StartRing}
	}
	switch m := m.(type) {
	case replication.Prepare:
		under(m.Ballot)
		r.Kind = &Replicate_Prepare{&Prepare{Peek: m.Peek}}
	case replication.Promise:
		under(m.Ballot)
		r.Kind = &Replicate_Promise{&Promise{
			Life: m.Life, Accepted: m.Accepted, AcceptedRing: m.AcceptedRing, Birth: m.Birth, Turn: m.Turn,
			Last: PositionOf(m.Last), Bytes: m.Bytes, Damaged: m.Damaged, Torn: m.Torn, Peeked: m.Peeked,
		}}
	case replication.Refuse:
		under(m.Ballot)
		r.Kind = &Replicate_Refuse{&Refuse{Promised: m.Promised, Ring: m.Ring}}
	case replication.Fetch:
		under(m.Ballot)
		r.Kind = &Replicate_Fetch{&Fetch{Accepted: m.Accepted, After: m.After}}
	case replication.Fetched:
		under(m.Ballot)
		r.Kind = &Replicate_Fetched{&Fetched{
			Accepted: m.Accepted, Damaged: m.Damaged, Partial: m.Partial, Turns: turnsOf(m.Turns), Snapshot: snapshotOf(&m.Snapshot),
		}}
	case replication.Sync:
		under(m.Ballot)
		r.Kind = &Replicate_Sync{&Sync{
			Birth: m.Birth, BaseAccepted: m.BaseAccepted, BaseTurn: m.BaseTurn, Turns: turnsOf(m.Turns), Snapshot: snapshotOf(&m.Snapshot),
		}}
	case replication.Append:
		under(m.Ballot)
		r.Kind = &Replicate_Append{&Append{First: m.First, Turns: turnsOf(m.Turns)}}
	case replication.Ack:
		under(m.Ballot)
		r.Kind = &Replicate_Ack{&Ack{Life: m.Life, Turn: m.Turn}}
	case replication.Behind:
		under(m.Ballot)
		r.Kind = &Replicate_Behind{&Behind{Life: m.Life, Accepted: m.Accepted, Turn: m.Turn}}
	case replication.Check:
		under(m.Ballot)
		r.Kind = &Replicate_Check{&Check{Round: m.Round}}
	case replication.Checked:
		under(m.Ballot)
		r.Kind = &Replicate_Checked{&Checked{Life: m.Life, Round: m.Round}}
	case replication.Forget:
		under(m.Ballot)
		r.Kind = &Replicate_Forget{&Forget{Turn: m.Turn}}
	case replication.Forgot:
		under(m.Ballot)
		r.Kind = &Replicate_Forgot{&Forgot{}}
	case replication.Transfer:
		r.Kind = &Replicate_Transfer{&Transfer{
			Accepted: m.Accepted, AcceptedRing: m.AcceptedRing, Birth: m.Birth, Snapshot: snapshotOf(&m.Snapshot), Digest: m.Digest,
		}}
	default:
		panic(fmt.Sprintf("rpc: replicas do not send %T", m))
	}
}

// Message returns the message that ReplicateOf has converted.
func (r *Replicate) Message() (replication.Message, error) {
	b := replication.Ballot{
		Epoch: r.Ballot.GetEpoch(), Holder: r.Ballot.GetHolder(), Ring: r.Ballot.GetRing(), StartRing: r.Ballot.GetStartRing(),
	}
	switch k := r.Kind.(type) {
	case *Replicate_Prepare:
		return replication.Prepare{Ballot: b, Peek: k.Prepare.Peek}, nil
	case *Replicate_Promise:
		m := k.Promise
		return replication.Promise{
			Ballot: b, Life: m.Life, Accepted: m.Accepted, AcceptedRing: m.AcceptedRing, Birth: m.Birth, Turn: m.Turn,
			Last: m.Last.Position(), Bytes: m.Bytes, Damaged: m.Damaged, Torn: m.Torn, Peeked: m.Peeked,
		}, nil
	case *Replicate_Refuse:
		return replication.Refuse{Ballot: b, Promised: k.Refuse.Promised, Ring: k.Refuse.Ring}, nil
	case *Replicate_Fetch:
		return replication.Fetch{Ballot: b, Accepted: k.Fetch.Accepted, After: k.Fetch.After}, nil
	case *Replicate_Fetched:
		m := k.Fetched
		turns, err := turnsIn(m.Turns)
		if err != nil {
			return nil, err
		}
		c, err := m.Snapshot.snapshot()
		return replication.Fetched{Ballot: b, Accepted: m.Accepted, Damaged: m.Damaged, Partial: m.Partial, Turns: turns, Snapshot: c}, err
	case *Replicate_Sync:
		m := k.Sync
		turns, err := turnsIn(m.Turns)
		if err != nil {
			return nil, err
		}
		c, err := m.Snapshot.snapshot()
		return replication.Sync{Ballot: b, Birth: m.Birth, BaseAccepted: m.BaseAccepted, BaseTurn: m.BaseTurn, Turns: turns, Snapshot: c}, err
	case *Replicate_Append:
		turns, err := turnsIn(k.Append.Turns)
		return replication.Append{Ballot: b, First: k.Append.First, Turns: turns}, err
	case *Replicate_Ack:
		return replication.Ack{Ballot: b, Life: k.Ack.Life, Turn: k.Ack.Turn}, nil
	case *Replicate_Behind:
		m := k.Behind
		return replication.Behind{Ballot: b, Life: m.Life, Accepted: m.Accepted, Turn: m.Turn}, nil
	case *Replicate_Check:
		return replication.Check{Ballot: b, Round: k.Check.Round}, nil
	case *Replicate_Checked:
		return replication.Checked{Ballot: b, Life: k.Checked.Life, Round: k.Checked.Round}, nil
	case *Replicate_Forget:
		return replication.Forget{Ballot: b, Turn: k.Forget.Turn}, nil
	case *Replicate_Forgot:
		return replication.Forgot{Ballot: b}, nil
	case *Replicate_Transfer:
		m := k.Transfer
		c, err := m.Snapshot.snapshot()
		return replication.Transfer{Accepted: m.Accepted, AcceptedRing: m.AcceptedRing, Birth: m.Birth, Snapshot: c, Digest: m.Digest}, err
	}
	return nil, ErrUnknown
}

// ToReplicaOf wraps a message about rooms that move between nodes in a ToReplica.
func ToReplicaOf(m proto.Message) *ToReplica {
	switch m := m.(type) {
	case *Adopt:
		return &ToReplica{Kind: &ToReplica_Adopt{Adopt: m}}
	case *Adopted:
		return &ToReplica{Kind: &ToReplica_Adopted{Adopted: m}}
	case *Pull:
		return &ToReplica{Kind: &ToReplica_Pull{Pull: m}}
	case *Pulled:
		return &ToReplica{Kind: &ToReplica_Pulled{Pulled: m}}
	}
	panic(fmt.Sprintf("rpc: no message for a node that holds replicas: %T", m))
}
