package ticket

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/httpfront"
)

const (
	// kindName is the kind of the ticket rooms. The private kinds of package actors have a dot
	// instead of the colon.
	kindName = "parlor:ticket"
	// maxTickets is the maximum number of valid tickets in one room.
	maxTickets = 10_000
)

// Targets of calls.
const (
	targetIssue  = "/issue"
	targetRedeem = "/redeem"
)

// Kind returns the kind of the ticket rooms. Every node of a cluster must have it.
func Kind() actors.Kind {
	return newKind(httpfront.TicketLife, httpfront.LastingTicketLife, maxTickets)
}

// newKind returns the kind with these lifetimes of tickets, and this maximum for a room.
func newKind(life, lasting time.Duration, limit int) actors.Kind {
	return actors.Kind{
		Name: kindName, Private: true,
		New: func() any { return &room{life: life, lasting: lasting, limit: limit} },
	}
}

// room is the behaviour of a ticket room.
type room struct {
	// Static after New.
	life    time.Duration
	lasting time.Duration // of a lasting ticket, from its last use on
	limit   int

	tickets ticketStore
}

// Start implements actors.Starter.
func (r *room) Start(ctx *actors.Context) error { return r.tickets.load(ctx.Storage()) }

// Fetch implements actors.Fetcher.
func (r *room) Fetch(ctx *actors.Context, w http.ResponseWriter, q *http.Request) error {
	var req request
	if err := json.NewDecoder(q.Body).Decode(&req); err != nil || req.Digest == "" {
		return actors.Refuse(http.StatusBadRequest, "bad_request", "This is not a request about a ticket.")
	}
	storage, now := ctx.Storage(), time.Now()
	return r.tickets.atomically(func() error {
		if q.URL.Path == targetIssue && req.Claims != nil {
			return r.issue(storage, now, w, req)
		}
		return r.redeem(storage, now, w, req.Digest)
	})
}

// issue stores a new ticket. If the room is full, it answers with a status and returns no error: an
// error would undo the removal of expired tickets.
func (r *room) issue(storage *actors.Storage, now time.Time, w http.ResponseWriter, req request) error {
	if err := r.tickets.removeExpired(storage, now, expiredPerIssue); err != nil {
		return err
	}
	if r.tickets.count >= r.limit {
		w.WriteHeader(http.StatusServiceUnavailable)
		return nil
	}
	life := r.life
	if req.Lasting {
		life = r.lasting
	}
	deadline := now.Add(life).UnixMilli()
	if err := r.tickets.put(storage, req.Digest, stored{Deadline: deadline, Claims: req.Claims, Lasting: req.Lasting}); err != nil {
		return answerIfFull(w, err)
	}
	w.WriteHeader(http.StatusNoContent)
	if _, set := storage.GetAlarm(); set {
		return nil
	}
	return storage.SetAlarm(time.UnixMilli(deadline))
}

// redeem answers with the claims of a ticket. It removes the ticket, or if it is a lasting one,
// prolongs its life.
func (r *room) redeem(storage *actors.Storage, now time.Time, w http.ResponseWriter, digest string) error {
	kept, ok, err := r.tickets.get(storage, digest)
	if err != nil {
		return err
	}
	if !ok || now.UnixMilli() >= kept.Deadline {
		w.WriteHeader(http.StatusNotFound)
		return nil
	}
	if later := now.Add(r.lasting); !kept.Lasting {
		err = r.tickets.remove(storage, digest, deadlineKey(kept.Deadline, digest))
	} else if later.Sub(time.UnixMilli(kept.Deadline)) > r.lasting/10 { // else each of many requests would write
		err = r.tickets.prolong(storage, digest, kept, later)
	}
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/json")
	if err := json.NewEncoder(w).Encode(kept.Claims); err != nil {
		return fmt.Errorf("answer with the claims: %w", err)
	}
	return nil
}

// Alarm implements actors.Alarmer. It removes expired tickets, also when no new requests come.
func (r *room) Alarm(ctx *actors.Context, _ actors.AlarmInfo) error {
	storage := ctx.Storage()
	return r.tickets.atomically(func() error {
		if err := r.tickets.removeExpired(storage, time.Now(), expiredPerAlarm); err != nil {
			return err
		}
		next, ok, err := first(storage)
		if err != nil || !ok {
			return err
		}
		return storage.SetAlarm(next)
	})
}
