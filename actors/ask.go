package actors

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// How long a node waits for a room that may be on its way to another node.
const (
	roomTimeout     = 10 * time.Second        // for the room, and for an answer that takes no time
	answerTimeout   = 500 * time.Millisecond  // for one answer; a request that was lost is made again
	callTimeout     = 2 * time.Second         // for the answer to a call, which may be large and is not sent twice
	leaderlessLimit = 1600 * time.Millisecond // without a leader in contact
	firstPause      = 20 * time.Millisecond   // between a refusal and the next attempt
	lastPause       = 200 * time.Millisecond
)

// Timeout returns how long an answer from a room of this kind may take: Kind.Limit for its code,
// and ten seconds for the network. Use it as the timeout of a Call or Publish.
func (s *System) Timeout(kind string) time.Duration {
	if k := s.kinds[kind]; k != nil && kind != DefaultKind {
		return k.Limit + roomTimeout
	}
	return roomTimeout
}

// Publish publishes a message. When it returns without an error, the message is stored as the
// receipt says, and is being sent to all who listen. If the streams of this node are behind,
// Publish returns later.
//
// After ErrUnknownOutcome, publish the message again with the same Idempotency-Key to be sure.
// After any other error, such as a *Refusal, it has not been published.
func (s *System) Publish(ctx context.Context, p Publication) (Receipt, error) {
	switch {
	case len(p.User) > MaxUserLen || p.User != "" && p.Client != "" || max(len(p.Publisher), len(p.Address)) > MaxUserLen,
		len(p.KeyOwner) > MaxKeyOwnerLen:
		return Receipt{}, ErrBadUser
	case len(p.Body) > s.cfg.MaxMessage:
		return Receipt{}, &TooLargeError{Size: len(p.Body), Limit: s.cfg.MaxMessage}
	case p.Event == "":
		p.Event = DefaultEvent
	}
	answer, err := s.ask(ctx, &rpc.Request{Room: rpc.KeyOf(p.Room), Kind: &rpc.Request_Publish{Publish: &rpc.Publish{
		Event: p.Event, Body: p.Body, Stamped: p.Stamped, Key: p.Key, KeyOwner: p.KeyOwner, Client: p.Client, User: p.User,
		Source: p.Source, Offset: p.Offset, Publisher: p.Publisher, Address: p.Address,
	}}})
	if err != nil {
		return Receipt{}, publicError(err)
	}
	s.hubs.Pace(ctx, p.Room)
	r := answer.GetReceipt()
	return Receipt{
		ID: r.GetId().Position(), Data: r.GetData(), Answer: r.GetAnswer(), Dropped: r.GetDropped(), Duplicate: r.GetDuplicate(),
		Durability: r.GetDurability(), Copies: int(r.GetCopies()), Of: int(r.GetOf()), Subscribers: int(r.GetSubscribers()),
	}, nil
}

// Call sends a request to the room's Fetch. When it returns without an error, everything that the
// room did is committed, whatever the status of the answer. Errors are those of Publish, ErrNoKind,
// ErrNoFetch, ErrNotStarted, ErrFailed, ErrAnswerSize, ErrBadCall, and a *Refusal.
func (s *System) Call(ctx context.Context, c Call) (Reply, error) {
	m, err := c.message()
	if err != nil {
		return Reply{}, err
	}
	if err := s.CheckKind(c.Room.Kind); err != nil {
		return Reply{}, err
	}
	answer, err := s.ask(ctx, &rpc.Request{Room: rpc.KeyOf(c.Room), Kind: &rpc.Request_Call{Call: m}})
	if err != nil {
		return Reply{}, publicError(err)
	}
	return replyOf(answer.GetReply()), nil
}

// publicError returns an error of package rpc as programs get it.
func publicError(err error) error {
	if no, ok := errors.AsType[*rpc.Refusal](err); ok {
		return Refuse(int(no.Status), no.Reason, no.Message)
	}
	return err
}

// ask sends a request to a room and waits for the answer until ctx ends. In a cluster it sends it
// again while the room is moving or can't be reached, to whichever node owns the room then. Errors
// are those of package rpc.
func (s *System) ask(ctx context.Context, m *rpc.Request) (answer *rpc.Answer, err error) {
	room := m.Room.Key()
	if _, err := ParseRoom(room.Name); err != nil {
		return nil, err
	}
	if _, bounded := ctx.Deadline(); !bounded {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, s.Timeout(room.Kind))
		defer cancel()
	}
	if s.cluster == nil {
		answer, err = s.askOnce(ctx, s.cfg.Node, room, m, nil, new(attempts))
		if errors.Is(err, rpc.ErrNotOwner) { // the room is being restarted
			err = ErrUnavailable
		}
	} else if err = s.checkWaiting(ctx, room); err == nil {
		addRetryID(m)
		answer, err = s.askOwners(ctx, room, m)
	}
	if err != nil && (m.GetPublish() != nil || m.GetCall() != nil) {
		s.metrics.refused.WithLabelValues(reasonOf(err)).Inc()
	}
	return answer, err
}

// addRetryID gives a request a random id. A room that gets the same id again does not do the
// request twice.
func addRetryID(m *rpc.Request) {
	name := func(retry *[]byte) {
		if len(*retry) == 0 {
			*retry = make([]byte, 16)
			_, _ = rand.Read(*retry) // never fails
		}
	}
	if p := m.GetPublish(); p != nil && p.Key == "" && p.Source == "" && !targeted(p) {
		name(&p.Retry)
	} else if c := m.GetCall(); c != nil && c.Key == "" {
		name(&c.Retry)
	} else if a := m.GetAdmit(); a != nil {
		name(&a.Retry)
	} else if d := m.GetDelete(); d != nil {
		name(&d.Retry)
	}
}

// targeted reports whether a message is for one client or user. The room does not keep such a
// message, or remember that it was sent.
func targeted(p *rpc.Publish) bool { return p.Client != "" || p.User != "" }

// attempts are the times that one request was sent. Their answers are expected until the request
// ends, because a late refusal shows that its attempt had no effect.
type attempts struct {
	open   atomic.Int32 // sent and not refused, so they may have an effect
	forget []func()
}

func (a *attempts) end() {
	for _, forget := range a.forget {
		forget()
	}
}

// notAccepted reports whether an error means that the room did not take this attempt. Such an error
// says nothing about other attempts of the same request.
func notAccepted(err error) bool {
	return err != nil && slices.ContainsFunc([]error{ErrOverloaded, ErrNotStarted, ErrTorn, ErrUnavailable, rpc.ErrNotOwner},
		func(away error) bool { return errors.Is(err, away) })
}

// askOwners sends a request until there is an answer that another try would not change.
func (s *System) askOwners(ctx context.Context, room persistence.RoomKey, m *rpc.Request) (*rpc.Answer, error) {
	began := time.Now()
	once := m.GetPublish() != nil && targeted(m.GetPublish()) // it must not be repeated once it may have arrived
	last, unknown := ErrUnavailable, false
	var tries attempts
	defer tries.end()
	for pause := firstPause; ; pause = min(2*pause, lastPause) {
		_, changed := s.cfg.Cluster.Watch()
		if owner := s.place.Owner(room); owner != "" {
			if room.Kind != DefaultKind && s.cluster.peers.LacksKind(owner, room.Kind) && !unknown {
				return nil, &MissingKindError{Kind: room.Kind, Nodes: []string{owner}}
			}
			answer, err := s.askOnce(ctx, owner, room, m, changed, &tries)
			switch {
			case errors.Is(err, ErrAnswerLost), errors.Is(err, ErrUnknownOutcome) && once:
				return nil, err
			case errors.Is(err, ErrUnknownOutcome):
				unknown = true
			case errors.Is(err, rpc.ErrNotOwner), errors.Is(err, ErrUnavailable):
			case errors.Is(err, ErrNoKind) && s.kinds[room.Kind] != nil:
				// Its node runs another program, as in an update, and one that doesn't tell which kinds it
				// has. The room is there once that node has the new one.
				s.log.Warn("a node doesn't know a kind of rooms; run the same program on all nodes", "peer", owner, "kind", room.Kind)
				last = &MissingKindError{Kind: room.Kind, Nodes: []string{owner}}
			case errors.Is(err, ErrNoKind):
				return nil, s.CheckKind(room.Kind)
			case notAccepted(err) && tries.open.Load() > 0:
				return nil, ErrUnknownOutcome
			default:
				return answer, err
			}
		}
		// Without a leader, no other node becomes the owner, so the caller gets an error soon. A longer
		// timeout is meant for the room's code, not for a room that can't be reached.
		waited := time.Since(began)
		giveUp := !s.cfg.Cluster.Quorate() && waited > leaderlessLimit || !unknown && waited > roomTimeout
		if giveUp || !sleepOr(ctx, changed, pause) {
			if unknown {
				last = ErrUnknownOutcome
			}
			return nil, last
		}
		s.metrics.retried.Inc()
	}
}

// sleepOr waits until the pause is over or changed is closed. It returns false if ctx has ended.
func sleepOr(ctx context.Context, changed <-chan struct{}, pause time.Duration) bool {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-changed:
	case <-timer.C:
	}
	return ctx.Err() == nil
}

// askOnce sends a request to one node and waits for the answer, until ctx ends or a new ring names
// another owner. If this node is alone, changed is nil.
func (s *System) askOnce(
	ctx context.Context, owner string, room persistence.RoomKey, m *rpc.Request, changed <-chan struct{}, tries *attempts,
) (*rpc.Answer, error) {
	answers := make(chan *rpc.Answer, 1)
	forget, sent := s.send(owner, room, m, func(a *rpc.Answer) {
		if a != nil && notAccepted(a.Err()) {
			tries.open.Add(-1)
		}
		select {
		case answers <- a:
		default:
		}
	})
	if !sent {
		return nil, ErrUnavailable
	}
	tries.open.Add(1)
	tries.forget = append(tries.forget, forget)
	var late <-chan struct{}
	switch {
	case s.cluster == nil:
	case m.GetCall() != nil:
		late = s.cluster.callTimeouts.Context().Done()
	default:
		late = s.cluster.answerTimeouts.Context().Done()
	}
	for {
		select {
		case answer := <-answers:
			if answer == nil { // the stream to the node ended
				return nil, ErrUnknownOutcome
			}
			return answer, answer.Err()
		case <-changed:
			if s.place.Owner(room) == owner {
				_, changed = s.cfg.Cluster.Watch()
				continue
			}
		case <-late:
		case <-ctx.Done():
		}
		return nil, ErrUnknownOutcome
	}
}

// send sends a request to a node. It returns false if the node can't be reached. Call forget when
// the answer is no longer needed.
func (s *System) send(node string, room persistence.RoomKey, m *rpc.Request, answer func(*rpc.Answer)) (forget func(), sent bool) {
	if node == s.cfg.Node {
		s.rooms.Request(room, m, answer)
		return func() {}, true
	}
	// If nothing is sent, it is certain that nothing is done. A silent node may still do a request much
	// later.
	if !s.cluster.peers.Reachable(node) {
		return nil, false
	}
	return s.cluster.peers.Request(node, m, answer), true
}

// read is ask for requests that change nothing. If there is no answer, the error is ErrUnavailable.
func (s *System) read(ctx context.Context, m *rpc.Request) (*rpc.Answer, error) {
	answer, err := s.ask(ctx, m)
	if errors.Is(err, ErrUnknownOutcome) {
		return nil, ErrUnavailable
	}
	return answer, err
}
