package main

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/parlor-sse/parlor/actors"
)

// Auction is a room that sells one thing to the highest bidder.
type Auction struct{}

// State is what the room stores.
type State struct {
	Bidders []string `json:"bidders"`
	Highest Bid      `json:"highest"`
	Ended   bool     `json:"ended"`
}

// Bid is the data of the messages "bid", "last-call" and "ended".
type Bid struct {
	Bidder string `json:"bidder"`
	Amount int    `json:"amount"`
}

// Invitation opens an auction.
type Invitation struct {
	Bidders []string `json:"bidders"`
	Seconds int      `json:"seconds"`
}

// lastCall is how long before the end the bidders are warned.
const lastCall = 10 * time.Second

var (
	errInvitation = actors.Refuse(http.StatusBadRequest, "invalid_invitation", "Send the names of the bidders, and 11 to 86400 seconds.")
	errNotInvited = actors.Refuse(http.StatusForbidden, "not_invited", "This auction is only for invited bidders.")
	errOpened     = actors.Refuse(http.StatusConflict, "opened", "This auction was opened before.")
	errEnded      = actors.Refuse(http.StatusConflict, "ended", "This auction has ended.")
	errAmount     = actors.Refuse(http.StatusUnprocessableEntity, "invalid_amount", "The amount must be a whole number above the highest bid.")
)

var routes = http.NewServeMux()

func init() {
	routes.Handle("POST /open", actors.JSON(open))
	routes.Handle("POST /bid/{amount}", forBidders(bid))
	routes.Handle("POST /leave", forBidders(leave))
}

// Fetch implements actors.Fetcher.
func (Auction) Fetch(_ *actors.Context, w http.ResponseWriter, r *http.Request) error {
	routes.ServeHTTP(w, r)
	return nil
}

// open stores who is invited, and sets the alarms.
func open(ctx *actors.Context, in Invitation) (State, error) {
	if _, opened := ctx.Storage().Get("state"); opened {
		return State{}, errOpened
	}
	if len(in.Bidders) == 0 || slices.Contains(in.Bidders, "") || in.Seconds < 11 || in.Seconds > 86400 {
		return State{}, errInvitation
	}
	s, end := State{Bidders: in.Bidders}, time.Now().Add(time.Duration(in.Seconds)*time.Second)
	return s, errors.Join(s.save(ctx), ctx.Storage().Schedule("last-call", end.Add(-lastCall), 0), ctx.Storage().Schedule("ended", end, 0))
}

// forBidders returns a handler that lets invited bidders change the state. The bidder is the user of
// the token, or ?client= on a server without tokens.
func forBidders(change func(ctx *actors.Context, s *State, bidder string, r *http.Request) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, bidder := actors.FromRequest(r), cmp.Or(r.Header.Get("Parlor-User"), r.URL.Query().Get("client"))
		s, err := loadFor(ctx, bidder)
		if err == nil {
			err = change(ctx, &s, bidder, r)
		}
		if err == nil {
			err = s.save(ctx)
		}
		ctx.Fail(err)
		w.WriteHeader(http.StatusNoContent)
	}
}

func bid(ctx *actors.Context, s *State, bidder string, r *http.Request) error {
	if s.Ended {
		return errEnded
	}
	amount, err := strconv.Atoi(r.PathValue("amount"))
	if err != nil || amount <= s.Highest.Amount {
		return errAmount
	}
	ctx.Logger().Info("bid", "bidder", bidder, "amount", amount, "address", r.Header.Get("Parlor-Client-Address"))
	s.Highest = Bid{bidder, amount}
	return ctx.Broadcast("bid", s.Highest)
}

// leave ends the invitation and the streams of a bidder. Earlier bids stay valid.
func leave(ctx *actors.Context, s *State, bidder string, _ *http.Request) error {
	s.Bidders = slices.DeleteFunc(s.Bidders, func(name string) bool { return name == bidder })
	err := ctx.Broadcast("left", bidder)
	for _, stream := range ctx.Subscribers() {
		if bidderOf(stream) == bidder {
			err = errors.Join(err, ctx.KickStream(stream.ID))
		}
	}
	return err
}

// BeforeConnect implements actors.BeforeConnecter. Only invited bidders see the bids.
func (Auction) BeforeConnect(ctx *actors.Context, stream actors.Subscriber) error {
	_, err := loadFor(ctx, bidderOf(stream))
	return err
}

// Connect implements actors.Connecter. It greets a stream with the state, and with the id of the
// newest message that the state contains.
func (Auction) Connect(ctx *actors.Context, stream actors.Subscriber) error {
	s, err := loadFor(ctx, bidderOf(stream)) // the bidder may have left since BeforeConnect
	if err != nil {
		return err
	}
	return ctx.SendToStream(stream.ID, "state", map[string]any{"state": s, "through": ctx.LastEventID()})
}

// Alarm implements actors.Alarmer. The name of the alarm is the name of its message.
func (Auction) Alarm(ctx *actors.Context, a actors.AlarmInfo) error {
	s, err := load(ctx)
	if err != nil {
		return err
	}
	s.Ended = s.Ended || a.Name == "ended"
	return errors.Join(s.save(ctx), ctx.Broadcast(a.Name, s.Highest))
}

func bidderOf(stream actors.Subscriber) string { return cmp.Or(stream.User, stream.Client) }

func load(ctx *actors.Context) (s State, err error) {
	_, err = ctx.Storage().GetJSON("state", &s)
	return s, err
}

// loadFor returns the state if the bidder is invited.
func loadFor(ctx *actors.Context, bidder string) (State, error) {
	s, err := load(ctx)
	if err == nil && !slices.Contains(s.Bidders, bidder) {
		return State{}, errNotInvited
	}
	return s, err
}

func (s *State) save(ctx *actors.Context) error { return ctx.Storage().PutJSON("state", s) }
