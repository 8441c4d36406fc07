package room

import (
	"bytes"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// fetch passes a request to the room's code.
func (r *room) fetch(m message, c *rpc.Call) {
	q := &request{waiters: []waiter{{answer: m.from}}}
	q.entry, q.by = r.callEntry(c, r.now())
	if c.Caller == "" { // another room may be moving its data here to free memory
		q.bytes = len(c.Body)
	}
	if r.run.has.Fetch == nil {
		q.fail(rpc.ErrNoFetch)
		return
	}
	again := func(before *persistence.KeyEntry) *rpc.Answer { return repliedBefore(before, q.by) }
	if r.repeated(q, again) {
		return
	}
	if err := r.admit(q); err != nil {
		q.fail(err)
		return
	}
	r.submit(&task{
		name: "fetch", original: m, request: q,
		call:  func(t *Turn) error { return t.fetch(q, c) },
		after: (*room).requestDone,
	})
}

// fetch calls the room's code for a request.
func (t *Turn) fetch(q *request, c *rpc.Call) error {
	t.hops = int(c.Hops)
	w := &recorder{turn: t, request: q}
	err := t.call(func() error {
		req, err := httpRequest(t, c)
		if err != nil {
			return err
		}
		return t.run.behaviour.Fetch(t, w, req)
	})
	if err != nil {
		return err
	}
	if q.waits = w.held; w.held {
		return nil
	}
	if q.reply, err = w.reply(); err != nil || q.entry == nil {
		return err
	}
	if q.entry.Answer = q.stored(t.run.cfg); q.entry.Answer == nil && q.by == byKey {
		return rpc.ErrAnswerSize
	}
	return nil
}

// maxRetryAnswer is the maximum size, in bytes, of an answer that is remembered for a node that may
// have to repeat its request. There are up to maxRetries of them.
const maxRetryAnswer = 1 << 10

// stored returns the reply in the form in which it is remembered, or nil if it is too long.
func (q *request) stored(cfg *Config) []byte {
	most := maxRetryAnswer
	if q.by == byKey {
		most = cfg.Limits.Remembered
	}
	if reply := rpc.StoreReply(q.reply); len(reply) <= most {
		return reply
	}
	return nil
}

// repliedBefore returns the answer to a call that was made before.
func repliedBefore(e *persistence.KeyEntry, by dedupKind) *rpc.Answer {
	reply, err := rpc.StoredReply(e.Answer)
	if err != nil {
		return rpc.Failed(rpc.ErrAnswerLost)
	}
	return &rpc.Answer{Kind: &rpc.Answer_Reply{Reply: replyAt(reply, e.At, by != byRetry)}}
}

// headerCaller is a header in requests from another room: the object id of that room. Only rooms
// can set it.
const headerCaller = "Parlor-Caller"

// httpRequest converts a call to the request that the room's code gets.
func httpRequest(t *Turn, c *rpc.Call) (*http.Request, error) {
	r, err := http.NewRequestWithContext(t.Context(), c.Method, c.Target, bytes.NewReader(c.Body))
	if err != nil {
		return nil, rpc.ErrBadCall
	}
	r.Header = Header(c.Header)
	r.Header.Del(headerCaller)
	if c.Caller != "" {
		r.Header.Set(headerCaller, c.Caller)
	}
	r.RequestURI = c.Target
	r.Host = r.Header.Get("Host")
	r.Header.Del("Host")
	return r, nil
}

// FieldsOf returns the lines of a header, sorted by name.
func FieldsOf(h http.Header) []*rpc.Field {
	var fields []*rpc.Field
	for _, name := range slices.Sorted(maps.Keys(h)) {
		for _, v := range h[name] {
			fields = append(fields, &rpc.Field{Name: name, Value: v})
		}
	}
	return fields
}

// Header returns the header with these lines.
func Header(fields []*rpc.Field) http.Header {
	h := make(http.Header, len(fields))
	for _, f := range fields {
		h.Add(f.Name, f.Value)
	}
	return h
}

// HeaderSize returns the size of a header as text, in bytes.
func HeaderSize(h http.Header) int {
	n := 0
	for name, values := range h {
		for _, v := range values {
			n += len(name) + len(v) + len(": \r\n")
		}
	}
	return n
}

// recorder is the http.ResponseWriter of a Fetch call. It keeps the answer until the room may send
// it.
type recorder struct {
	header http.Header

	mu     sync.Mutex   // several goroutines of a call may write at once
	status int          // guarded by mu
	body   bytes.Buffer // guarded by mu
	full   bool         // guarded by mu; the answer became too long

	turn     *Turn    // of the Fetch call
	request  *request // to answer
	held     bool     // a later turn gives the answer
	answered bool     // a later turn has given it
}

// Header implements http.ResponseWriter.
func (w *recorder) Header() http.Header {
	if w.header == nil {
		w.header = make(http.Header)
	}
	return w.header
}

// WriteHeader implements http.ResponseWriter. Only the first call has an effect, as in net/http.
func (w *recorder) WriteHeader(status int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.status == 0 {
		w.status = status
	}
}

// Write implements http.ResponseWriter. If the answer becomes too long, it returns ErrAnswerSize,
// and the whole call fails.
func (w *recorder) Write(b []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.body.Len()+len(b) > w.turn.run.cfg.Limits.Answer {
		w.full = true
		return 0, rpc.ErrAnswerSize
	}
	return w.body.Write(b)
}

// reply returns the answer, or an error if it can't be sent.
func (w *recorder) reply() (*rpc.Reply, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	status, body := w.status, bytes.Clone(w.body.Bytes())
	if status == 0 {
		status = http.StatusOK
	}
	if len(body) > 0 && w.Header().Get("Content-Type") == "" {
		w.Header().Set("Content-Type", http.DetectContentType(body))
	}
	if w.full || status < 200 || status > 599 || HeaderSize(w.header) > w.turn.run.cfg.Limits.Header {
		return nil, rpc.ErrAnswerSize
	}
	return &rpc.Reply{Status: uint32(status), Header: FieldsOf(w.header), Body: body}, nil
}

// ---- Answers that wait for a later turn.

// heldAnswer is an answer that was held back, and that a turn has now given.
type heldAnswer struct {
	to    *recorder
	reply *rpc.Reply
}

// Hold keeps back the answer to the current Fetch. A later turn gives it with Answer.
func (t *Turn) Hold(w http.ResponseWriter) error {
	if err := t.enter(); err != nil {
		return err
	}
	defer t.mu.Unlock()
	rec, ok := w.(*recorder)
	switch {
	case !ok || rec.turn != t:
		return ErrNotHeld
	case t.run.holding.Load() >= int64(t.run.cfg.Limits.Held):
		return rpc.ErrOverloaded
	}
	rec.held = true
	return nil
}

// Answer gives an answer that was held back, as it was written to w.
func (t *Turn) Answer(w http.ResponseWriter) error {
	if err := t.enter(); err != nil {
		return err
	}
	defer t.mu.Unlock()
	rec, ok := w.(*recorder)
	given := func(a heldAnswer) bool { return a.to == rec }
	if !ok || !rec.held || rec.answered || rec.turn == t || slices.ContainsFunc(t.out.answers, given) {
		return ErrNotHeld
	}
	reply, err := rec.reply()
	if err != nil {
		return err
	}
	t.out.answers = append(t.out.answers, heldAnswer{rec, reply})
	return nil
}

// hold notes that a later turn answers a request.
func (r *room) hold(q *request) {
	if r.held == nil {
		r.held = make(map[*request]time.Time)
	}
	if len(r.held) == 0 {
		r.heldTimer.after(r.kind.Limit, r.expireHeld)
	}
	r.held[q] = time.Now()
	if q.entry != nil {
		r.inProgress[q.entry.Hash] = q // if it is repeated, both get the same answer
	}
}

func (r *room) unhold(q *request) bool {
	if _, held := r.held[q]; !held {
		return false
	}
	delete(r.held, q)
	r.run.holding.Add(-1)
	if q.entry != nil {
		delete(r.inProgress, q.entry.Hash)
	}
	return true
}

// answerHeld answers requests that were held back, after the turn that gave the answers.
func (r *room) answerHeld(answers []heldAnswer) {
	for _, a := range answers {
		q := a.to.request
		if !r.unhold(q) {
			continue
		}
		q.waits, q.reply = false, a.reply
		if q.entry == nil || q.entry.Turn == 0 {
			r.wait(pendingTurn{request: q})
			continue
		}
		// The request was remembered without its answer. Now it is remembered with it.
		before, entry := q.entry, *q.entry
		entry.Answer = q.stored(r.cfg)
		q.entry = &entry
		if err := r.append(persistence.Turn{Key: &entry}, pendingTurn{request: q, renews: before}); err != nil {
			q.fail(err)
		}
	}
}

// expireHeld gives up the requests that were held back for too long.
func (r *room) expireHeld() {
	next := r.kind.Limit
	for q, since := range r.held {
		if left := r.kind.Limit - time.Since(since); left > 0 {
			next = min(next, left)
		} else {
			r.giveUpHeld(q)
		}
	}
	if len(r.held) > 0 {
		r.heldTimer.after(next, r.expireHeld)
	}
}

// giveUpHeld gives up a request that was held back. Its outcome is unknown to the caller.
func (r *room) giveUpHeld(q *request) {
	if r.unhold(q) {
		q.fail(rpc.ErrUnknownOutcome)
	}
}
