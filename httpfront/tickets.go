package httpfront

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/httpfront/auth"
)

// TicketLife is how long a ticket is valid.
const TicketLife = 30 * time.Second

// LastingTicketLife is how long a lasting ticket is valid after it was issued or used.
const LastingTicketLife = 5 * time.Minute

// Tickets issues and redeems tickets. A ticket replaces a token in the URL of one stream. All
// methods may be called from any goroutine. They return errors of package actors if tickets are not
// available at the moment, and Redeem also an *auth.Error.
type Tickets interface {
	// Issue returns a new ticket for the claims, which is valid for TicketLife. It has only
	// characters that need no escaping in URLs.
	Issue(ctx context.Context, c *auth.Claims) (string, error)

	// Redeem returns the claims of a ticket. It works once, at any node. For a ticket that is
	// unknown, already used or expired it returns an *auth.Error.
	Redeem(ctx context.Context, ticket string) (*auth.Claims, error)
}

// lastingTickets has a method that Tickets need for durable streams.
type lastingTickets interface {
	// IssueLasting returns a new ticket that can be redeemed again and again, until nobody has done
	// so for LastingTicketLife.
	IssueLasting(ctx context.Context, c *auth.Claims) (string, error)
}

// ticketAPI issues tickets. It never changes.
type ticketAPI struct {
	roomAPI
	lasting lastingTickets // nil if there are no tickets for durable streams
}

// issue issues a ticket to a client whose token may subscribe to the rooms, or read the durable
// stream.
func (a *ticketAPI) issue(rq *request) error {
	if rq.claims == nil {
		return errTokenMissing
	}
	if err := checkExpiry(rq.claims); err != nil {
		return err
	}
	claimsOf, issue, life := a.roomClaims, a.auth.tickets.Issue, TicketLife
	if rq.query.has(paramStream) {
		if a.lasting == nil {
			return errNotFound
		}
		claimsOf, issue, life = a.durableClaims, a.lasting.IssueLasting, LastingTicketLife
	}
	claims, err := claimsOf(rq)
	if err != nil {
		return err
	}
	if err := a.limits.limitSender(rq); err != nil {
		return err
	}
	ctx, cancel := a.rooms.withTimeout(0)
	defer cancel()
	ticket, err := issue(ctx, claims)
	if err != nil {
		return fmt.Errorf("issue ticket: %w", err)
	}
	body := appendString([]byte(`{"ticket":`), ticket)
	body = strconv.AppendInt(append(body, `,"expiresIn":`...), int64(life/time.Second), 10)
	rq.answerJSON(append(body, '}'))
	return nil
}

// roomClaims returns the claims of a ticket for a stream of rooms. It stands for the token and not for
// these rooms: opening the stream checks the rights again.
func (a *ticketAPI) roomClaims(rq *request) (*auth.Claims, error) {
	rooms, err := rq.query.rooms()
	if err != nil {
		return nil, err
	}
	return rq.claims, a.auth.authorize(rq, accessSubscribe, rooms...)
}

// durableClaims returns the claims of a ticket for a durable stream. An EventSource reconnects with the
// same URL, at least once a minute, so the ticket is valid again and again. Therefore it allows only to
// read this stream.
func (a *ticketAPI) durableClaims(rq *request) (*auth.Claims, error) {
	path, err := rq.query.one(paramStream)
	switch {
	case err != nil:
		return nil, err
	case rq.query.has("room") || rq.query.has("kind"):
		return nil, paramRefused(paramStream, "can't be given together with room or kind")
	case !isDurablePath(path) || strings.HasSuffix(path, "*"): // else the path would be a pattern
		return nil, paramRefused(paramStream, "is the path of a durable stream, the part of its URL after "+durablePath)
	}
	if err := a.auth.authorizeDurable(rq, accessSubscribe, path); err != nil {
		return nil, err
	}
	only := *rq.claims
	only.Kinds, only.Subscribe, only.Publish, only.Presence = []string{durable.KindName}, []string{path}, nil, false
	only.Delete = nil
	// A backend may get the tickets of all its users with one token. So each stream counts by itself.
	sum := sha256.Sum256(append(only.Token[:], path...))
	only.Token = [16]byte(sum[:16])
	return &only, nil
}
