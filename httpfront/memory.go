package httpfront

import (
	"math"

	"github.com/valyala/fasthttp"

	"github.com/parlor-sse/parlor/persistence/memory"
)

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
