package httpfront

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"

	"github.com/valyala/fasthttp"
	"golang.org/x/sync/errgroup"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/persistence"
)

// Refusals of a request to delete.
var (
	errNoDeleting  = errNotFound.withMessage("This program's rooms can't be deleted.")
	errDeleteCode  = errForbidden.withMessage("A room with code of its own can only be deleted with a token that grants this, or at the admin address.")
	errNotUpgraded = errUnavailable.withMessage("Rooms can be deleted when all nodes of the cluster run this release.")
)

// deleteRoom deletes a room. The room's code is not asked, and may be all that protects the room on a
// server without tokens. So clients without a token can only delete rooms without code.
func (a *roomAPI) deleteRoom(ctx context.Context, rq *request, room persistence.RoomKey) error {
	if rq.claims == nil && room.Kind != actors.DefaultKind {
		return errDeleteCode
	}
	if err := a.limits.limitSender(rq); err != nil {
		return err
	}
	if err := a.rooms.delete(ctx, room); err != nil {
		return err
	}
	rq.ctx.SetStatusCode(fasthttp.StatusNoContent)
	return nil
}

// deleteRoom deletes a room for an operator. If the server verifies tokens, that needs the same token as
// a backup.
func (a *Admin) deleteRoom(w http.ResponseWriter, r *http.Request) {
	rooms := a.server.rooms
	ctx, cancel := context.WithTimeout(r.Context(), rooms.timeout)
	defer cancel()
	var room persistence.RoomKey
	err := a.server.auth.authorizeOperator(r, "Deleting here")
	if err == nil {
		room, err = a.roomOf(ctx, r)
	}
	if err == nil && !rooms.Reachable(room.Kind) { // other rooms may depend on a private one
		err = rooms.unknownKind(room.Kind)
	}
	if err == nil {
		err = rooms.delete(ctx, room)
	}
	if err != nil {
		refuseAdmin(w, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// delete deletes a room, if Rooms has the method that an actors.System has for that.
func (rc *roomClient) delete(ctx context.Context, room persistence.RoomKey) error {
	rooms, ok := rc.Rooms.(interface {
		Delete(context.Context, persistence.RoomKey) error
	})
	if !ok {
		return errNoDeleting
	}
	err := rooms.Delete(ctx, room)
	if errors.Is(err, actors.ErrNotUpgraded) {
		return errNotUpgraded
	}
	return err
}

// deleteAtOnce is how many streams one request deletes at the same time.
const deleteAtOnce = 32

// deleteStreams deletes a page of the durable streams whose paths begin with a prefix. The client has to
// be allowed to delete every stream that could have this prefix.
func (d *durableAPI) deleteStreams(rq *request) error {
	q := queryReader{query: rq.query}
	limit, prefix, after := q.number("limit", pageMax, pageMax), q.text("prefix"), q.text("after")
	switch {
	case q.err != nil:
		return q.err
	case prefix == "":
		return paramRefused("prefix", "is required: it is the beginning of the paths to delete")
	case len(prefix) > durable.MaxPath || len(after) > durable.MaxPath:
		return errLongPath
	}
	if err := d.auth.authorizeDurable(rq, accessPublish, prefix+anyPath); err != nil {
		return err
	}
	if err := d.limits.limitSender(rq); err != nil {
		return err
	}
	paths, next, err := d.subscriptions().List(d.rooms.ctx, prefix, after, max(1, limit))
	if err != nil {
		return err
	}
	var deleted atomic.Int64
	group, ctx := errgroup.WithContext(d.rooms.ctx)
	group.SetLimit(deleteAtOnce)
	for _, path := range paths {
		group.Go(func() error {
			_, err := d.call(ctx, actors.Call{Room: durable.StreamRoom(path), Method: http.MethodDelete, Target: "/"})
			if no, ok := errors.AsType[*actors.Refusal](err); ok && (no.Status == http.StatusNotFound || no.Status == http.StatusGone) {
				return nil // the list is a little behind
			}
			deleted.Add(1)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return rq.answer(struct {
		Deleted int64  `json:"deleted"`
		Next    string `json:"next"`
	}{deleted.Load(), next})
}
