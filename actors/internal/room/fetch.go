package room

import (
	"bytes"
	"maps"
	"net/http"
	"slices"
	"sync"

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
		return t.value.Fetch(t, w, req)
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
	if reply.Refusal != nil {
		return rpc.Failed(reply.Refusal)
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
