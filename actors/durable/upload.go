package durable

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/parlor-sse/parlor/actors"
)

// A body that is too large for one call of a room is sent ahead in several, and waits in the room's memory.
// The request itself then names it by its hash. So an append is still one commit, whole or not at all.

// MaxAppend is the size of the largest append.
const MaxAppend = 8 << 20

const (
	uploadPath   = "/upload"
	uploadMethod = http.MethodPatch // which changes nothing at nodes of the previous release

	maxUploaded   = 3 * MaxAppend    // bytes that may wait in one room
	uploadTimeout = 30 * time.Second // after which what waits may be dropped
	uploadTries   = 3
)

// upload is a body that waits for its request.
type upload struct {
	data []byte // has the capacity of the whole body
	used time.Time
}

var errUploadLost = actors.Refuse(http.StatusServiceUnavailable, "unavailable", "The stream moved while it received the data. Send it again.")

// Send sends a request of the protocol to a stream. Unlike that of a Call, its body may have MaxAppend bytes.
func Send(ctx context.Context, call Caller, c actors.Call) (reply actors.Reply, err error) {
	body := c.Body
	switch {
	case len(body) <= maxAnswer:
		return call(ctx, c)
	case len(body) > MaxAppend:
		return reply, errTooLarge
	}
	c.Target, c.Body = fmt.Sprintf("/?upload=%x", sha256.Sum256(body)), nil
	for range uploadTries {
		if err = sendAhead(ctx, call, c, body); err == nil {
			reply, err = call(ctx, c)
		}
		if !refusedWith(err, errUploadLost) {
			break
		}
	}
	return reply, err
}

func sendAhead(ctx context.Context, call Caller, c actors.Call, body []byte) error {
	at := 0
	for piece := range slices.Chunk(body, maxAnswer) {
		target := fmt.Sprintf("%s%s&at=%d&size=%d", uploadPath, c.Target[1:], at, len(body))
		reply, err := call(ctx, actors.Call{Room: c.Room, Method: uploadMethod, Target: target, Body: piece})
		switch {
		case refusedWith(err, errNoStream, errGone), err == nil && reply.Status != http.StatusAccepted: // from the previous release
			return errNotUpgraded
		case err != nil:
			return err
		}
		at += len(piece)
	}
	return nil
}

// receive keeps a piece of a body. Pieces may be repeated.
func (b *stream) receive(w http.ResponseWriter, r *http.Request) error {
	if !b.Upgraded() {
		return errNotUpgraded
	}
	q, now := r.URL.Query(), time.Now()
	at, _ := strconv.Atoi(q.Get("at"))
	size, ok := wholeNumber(q.Get("size"), MaxAppend)
	piece, err := io.ReadAll(r.Body)
	if err != nil || !ok || at+len(piece) > int(size) {
		return errTooLarge
	}
	maps.DeleteFunc(b.uploads, func(_ string, u *upload) bool { return now.Sub(u.used) > uploadTimeout })
	u := b.uploads[q.Get("upload")]
	if u == nil && at == 0 {
		waiting := int(size)
		for _, other := range b.uploads {
			waiting += cap(other.data)
		}
		if waiting > maxUploaded {
			return errTooFast
		}
		if u = (&upload{data: make([]byte, 0, size)}); b.uploads == nil {
			b.uploads = make(map[string]*upload)
		}
		b.uploads[q.Get("upload")] = u
	}
	if u == nil || at > len(u.data) {
		return errUploadLost
	}
	if u.used = now; at == len(u.data) {
		u.data = append(u.data, piece...)
	}
	w.WriteHeader(http.StatusAccepted)
	return nil
}

// bodyOf returns the body of a request, which may have been sent ahead.
func (b *stream) bodyOf(r *http.Request) ([]byte, error) {
	if hash := r.URL.Query().Get("upload"); hash != "" {
		u := b.uploads[hash]
		if u == nil || len(u.data) < cap(u.data) {
			return nil, errUploadLost
		}
		delete(b.uploads, hash)
		return u.data, nil
	}
	if r.Body == nil {
		return nil, nil
	}
	body, err := io.ReadAll(r.Body) // bounded by actors.MaxBody
	if len(body) > maxAnswer && !b.Upgraded() {
		return nil, errNotUpgraded
	}
	return body, err
}
