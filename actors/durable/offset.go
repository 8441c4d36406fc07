package durable

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"
)

// Offset is a position in a stream. Offsets of one stream are ordered like their texts.
type Offset struct {
	// Born is when the stream began to get the run of appends that leads to this position. Data that gets the
	// same position later, in another stream at this path or after a restore, has another number.
	Born int64
	At   int64 // bytes before this position
}

// The offsets that clients may use without having got them from the server.
const (
	Start = "-1"
	Now   = "now"
)

// String returns the offset as clients see it.
func (o Offset) String() string { return fmt.Sprintf("%016d_%016d", o.Born, o.At) }

// parseOffset reads an offset that String returned.
func parseOffset(text string) (o Offset, ok bool) {
	born, at, found := strings.Cut(text, "_")
	if !found || len(born) != 16 || len(at) != 16 || strings.Trim(born+at, "0123456789") != "" {
		return o, false
	}
	o.Born, _ = strconv.ParseInt(born, 10, 64) // 16 digits always fit
	o.At, _ = strconv.ParseInt(at, 10, 64)
	return o, true
}

// Cursors number intervals of time. Clients repeat them in their URLs, so that caches do not answer
// with something old forever.
const cursorInterval = 20 * time.Second

var cursorEpoch = time.Date(2024, 10, 9, 0, 0, 0, 0, time.UTC)

// Cursor returns the current cursor. It is always greater than the one that the client has.
func Cursor(last string) string {
	now := int64(time.Since(cursorEpoch) / cursorInterval)
	if had, err := strconv.ParseInt(last, 10, 64); err == nil && had >= now && had < maxNumber {
		now = had + 1 + rand.Int64N(180) // up to an hour
	}
	return strconv.FormatInt(now, 10)
}
