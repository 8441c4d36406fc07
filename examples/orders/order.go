package main

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/parlor-sse/parlor/actors"
)

// Order is the room of one order.
type Order struct {
	State
	waiting *actors.HeldJSON // the request that has placed the order, until the stock has answered
}

// State is what an order stores and broadcasts.
type State struct {
	Item   string `json:"item"`
	Buyer  string `json:"buyer,omitempty"`
	Status string `json:"status"` // reserving, refused, packing, shipped or cancelled
}

// packingTime stands for a request to a parcel service.
const packingTime = 20 * time.Second

// Start reads the order.
func (o *Order) Start(ctx *actors.Context) error {
	_, err := ctx.Storage().GetJSON("state", &o.State)
	return err
}

func (o *Order) setStatus(ctx *actors.Context, status string) error {
	o.Status = status
	return errors.Join(ctx.Storage().PutJSON("state", o.State), ctx.Broadcast("status", o.State))
}

// Fetch places or cancels the order.
func (o *Order) Fetch(_ *actors.Context, w http.ResponseWriter, r *http.Request) error {
	mux := http.NewServeMux()
	mux.Handle("POST /place", actors.JSON(func(ctx *actors.Context, q State) (State, error) {
		return State{}, o.place(ctx, q.Item, r.Header.Get("Parlor-User"))
	}))
	mux.Handle("POST /cancel", actors.JSON(func(ctx *actors.Context, _ struct{}) (State, error) {
		err := o.cancel(ctx, r.Header.Get("Parlor-User"))
		return o.State, err
	}))
	mux.ServeHTTP(w, r)
	return nil
}

// place asks the stock for the item. The buyer waits for its answer.
func (o *Order) place(ctx *actors.Context, item, buyer string) (err error) {
	if o.Status != "" || item == "" {
		return actors.Refuse(http.StatusConflict, "not_placed", "An order needs an item, and can be placed once.")
	}
	o.Item, o.Buyer = item, buyer
	o.waiting, err = ctx.HoldJSON()
	return errors.Join(err, o.setStatus(ctx, "reserving"), o.stock(ctx).AskLasting("reserve", "/", -1))
}

func (o *Order) stock(ctx *actors.Context) *actors.Stub {
	return ctx.Room("stock", actors.RoomFor(o.Item))
}

// CallAnswered gets the answers of the stock, also if the order has moved to another node meanwhile.
func (o *Order) CallAnswered(ctx *actors.Context, a actors.CallAnswer) error {
	if a.Name != "reserve" {
		return nil
	}
	if err := a.Read(nil); err != nil {
		no, refused := errors.AsType[*actors.Refusal](err)
		if !refused {
			no = actors.Refuse(http.StatusBadGateway, "no_stock", "The stock has failed.")
		}
		o.answer(ctx, no)
		return o.setStatus(ctx, "refused")
	}
	err := errors.Join(o.setStatus(ctx, "packing"), o.ResumeWork(ctx, "pack"))
	o.answer(ctx, o.State)
	return err
}

// answer answers the buyer, unless the order has moved meanwhile, or the request has waited for too long.
func (o *Order) answer(ctx *actors.Context, answer any) {
	if o.waiting != nil {
		_ = o.waiting.Answer(ctx, answer)
	}
}

// ResumeWork packs the parcel.
func (o *Order) ResumeWork(ctx *actors.Context, name string) error {
	return ctx.Go(name, func(w *actors.Work) error {
		select {
		case <-w.Done():
			return nil
		case <-time.After(packingTime):
			return w.Do(func(ctx *actors.Context) error {
				_, err := ctx.Stop(name) // so that it is over in the same commit
				return errors.Join(err, o.setStatus(ctx, "shipped"))
			})
		}
	})
}

// cancel stops the packing, and gives the item back.
func (o *Order) cancel(ctx *actors.Context, user string) error {
	if user != o.Buyer || !slices.Contains(ctx.Working(), "pack") {
		return actors.Refuse(http.StatusConflict, "not_cancelled", "Only the buyer can cancel an order, while it is being packed.")
	}
	_, err := ctx.Stop("pack")
	return errors.Join(err, o.setStatus(ctx, "cancelled"), o.stock(ctx).AskLasting("return", "/", 1))
}

// BeforeConnect lets only the buyer and the shop's support follow an order. Without tokens, nobody has a name.
func (o *Order) BeforeConnect(_ *actors.Context, s actors.Subscriber) error {
	var token struct{ Role string }
	if s.User == o.Buyer || s.Claims.Read(&token) == nil && token.Role == "support" {
		return nil
	}
	return actors.Refuse(http.StatusForbidden, "not_yours", "This is somebody else's order.")
}

// Connect greets a client in the language of its query.
func (o *Order) Connect(ctx *actors.Context, s actors.Subscriber) error {
	if s.Param("lang") == "de" {
		return ctx.SendToStream(s.ID, "title", "Bestellung "+ctx.Text())
	}
	return ctx.SendToStream(s.ID, "title", "Order "+ctx.Text())
}
