package httpfront

import (
	"cmp"
	"errors"
	"io"
	"math"
	"net"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/persistence/memory"
)

// headReceived sets the timeout and the maximum size of a request's body. Clients of HTTP/1.0 do
// not know the answer to Expect, so the header is removed.
func (s *Server) headReceived(h *fasthttp.RequestHeader) fasthttp.RequestConfig {
	if string(h.Protocol()) == "HTTP/1.0" {
		h.Del(fasthttp.HeaderExpect)
	}
	limit := s.maxBody(h)
	reserveBody(s.cfg.Guard, h, limit)
	return fasthttp.RequestConfig{ReadTimeout: s.bodyTime(h, limit), MaxRequestBodySize: limit}
}

// streamedBodyTime is how many times Config.BodyTimeout an append may take that is sent while it is made.
const streamedBodyTime = 30

// bodyTime returns how long the body of a request may take. Appends to durable streams, whose limit is above
// all others, get more time: they may be large, or be the output of a program that is still running.
func (s *Server) bodyTime(h *fasthttp.RequestHeader, limit int) time.Duration {
	switch size := h.ContentLength(); {
	case limit != durable.MaxAppend || size > limit:
		return s.cfg.BodyTimeout
	case size == -1:
		return streamedBodyTime * s.cfg.BodyTimeout
	default:
		return time.Duration(1+size/(256<<10)) * s.cfg.BodyTimeout
	}
}

// answerExpect answers the header Expect: a client with a body that is too large is refused before it
// sends the body.
func (s *Server) answerExpect(ctx *fasthttp.RequestCtx) int {
	h := &ctx.Request.Header
	limit := s.maxBody(h)
	if h.ContentLength() <= limit {
		return fasthttp.StatusContinue
	}
	r := bodyRefused(h, limit)
	s.refuseUnread(ctx, r)
	return r.status
}

// maxBody returns the maximum size of the request's body.
func (s *Server) maxBody(h *fasthttp.RequestHeader) int {
	if h.ContentLength() == 0 {
		return s.cfg.MaxBody
	}
	t, err := parseTarget(h.RequestURI(), nil)
	if err != nil {
		return s.cfg.MaxBody
	}
	p, _ := s.router.find(t.path)
	if p == nil {
		return s.cfg.MaxBody
	}
	return cmp.Or(p.methods[string(h.Method())].maxBody, s.cfg.MaxBody)
}

// unreadable answers a request that fasthttp could not read. The text of err contains bytes of the
// request, so only its type is used.
func (s *Server) unreadable(ctx *fasthttp.RequestCtx, err error) {
	r := s.refusalOfParser(&ctx.Request.Header, err)
	s.refuseUnread(ctx, r)
	if r.status != errTimeout.status {
		linger(ctx, s.cfg.WriteTimeout)
	}
}

// refusalOfParser returns the answer to a request that fasthttp could not read.
func (s *Server) refusalOfParser(h *fasthttp.RequestHeader, err error) refusal {
	var small *fasthttp.ErrSmallBuffer
	var network net.Error
	switch {
	case errors.As(err, &small):
		return refusal{
			status: 431, code: "head_too_large", close: true,
			message: "The request line and headers are larger than the " + byteSize(s.cfg.MaxHead) + " that this server allows.",
		}
	case errors.Is(err, fasthttp.ErrBodyTooLarge) && h.ContentLength() == 0: // fasthttp has forgotten the path
		return bodyTooLarge(0).withMessage("The body is larger than this path allows: " + byteSize(s.cfg.MaxBody) + " for a message, " +
			byteSize(actors.MaxBody) + " for a request to a room, and " + byteSize(durable.MaxAppend) + " for an append to a durable stream.")
	case errors.Is(err, fasthttp.ErrBodyTooLarge):
		return bodyRefused(h, s.maxBody(h))
	case errors.Is(err, fasthttp.ErrorInvalidURI):
		return errTarget
	case errors.As(err, &network) && network.Timeout():
		return errTimeout
	}
	return errMalformed
}

// refuseUnread answers a request that does not reach serve.
func (s *Server) refuseUnread(ctx *fasthttp.RequestCtx, r refusal) {
	s.metrics.refused(r.code)
	s.metrics.request(noRoute, r.status, 0)
	s.setCommonHeaders(ctx)
	writeRefusal(ctx, r)
}

// Maximum of bytes and time for reading the rest of a request that was answered early.
const (
	lingerBytes = 64 << 20
	lingerTime  = time.Second
)

// linger sends the answer and then reads the rest of the request. If the server closed the socket
// with unread data, the kernel would reset the connection, and a client that is still sending would
// not get the answer.
func linger(ctx *fasthttp.RequestCtx, timeout time.Duration) {
	conn := ctx.Conn()
	if conn.SetWriteDeadline(time.Now().Add(timeout)) != nil {
		return
	}
	if _, err := ctx.Response.WriteTo(conn); err != nil {
		return
	}
	// fasthttp will write the answer again. That must not reach the client.
	half, ok := conn.(interface{ CloseWrite() error })
	if !ok || half.CloseWrite() != nil {
		_ = conn.Close()
		return
	}
	if conn.SetReadDeadline(time.Now().Add(lingerTime)) != nil {
		return
	}
	_, _ = io.CopyN(io.Discard, conn, lingerBytes)
}

const (
	// connBytes is the memory of a connection while its request is read: a stack and a buffer.
	connBytes = 48 << 10
	// chunkedBytes is assumed for a body whose length is not known in advance.
	chunkedBytes = 32 << 10
	// bodyCopies is about how often a body is in memory on its way to the disks and back to its client.
	bodyCopies = 4
	// answerCopies is the same for data that is read.
	answerCopies = 2
)

// headerNoMemory marks a request whose body is not read. fasthttp passes only the header from
// headReceived to the functions that answer such a request.
const headerNoMemory = "Parlor-No-Memory"

var errNoMemory = refusal{
	status: 503, code: "overloaded", message: "This node has too little memory for the request at the moment.",
	retryAfter: 1, state: true, retryable: true, overloaded: true, outcome: notAccepted, close: true,
}

// reserveBody reserves memory for the body of a request, which may have up to limit bytes. If there is
// none, it declares the body too large, so that fasthttp does not read it.
func reserveBody(guard *memory.Guard, h *fasthttp.RequestHeader, limit int) {
	size := h.ContentLength()
	if size == -1 {
		size = min(chunkedBytes, limit)
	}
	if size > 0 && size <= limit && !guard.Reserve(bodyCopies*size, memory.LevelFor(size)) {
		h.Set(headerNoMemory, "true")
		h.SetContentLength(math.MaxInt)
	}
}

// bodyRefused returns the answer to a request whose body is not read because of its size.
func bodyRefused(h *fasthttp.RequestHeader, limit int) refusal {
	if len(h.Peek(headerNoMemory)) > 0 {
		return errNoMemory
	}
	return bodyTooLarge(limit)
}

// readInMemory returns the result of read, if there is memory to hold it until a client has got it.
// If it has to wait for memory, it drops the result meanwhile, and reads again.
func readInMemory[T any](guard *memory.Guard, read func() (result T, size int, err error)) (T, error) {
	result, size, err := read()
	if err != nil || guard.TryReserve(answerCopies*size, memory.LevelFor(size)) {
		return result, err
	}
	var none T
	if !guard.Reserve(answerCopies*size, memory.LevelFor(size)) {
		return none, errNoMemory
	}
	result, _, err = read()
	return result, err
}
