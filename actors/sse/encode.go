package sse

import (
	"bytes"
	"strconv"
	"strings"
	"time"
)

// AppendEvent appends the frame of e to dst and returns the extended slice. The order of the lines
// is retry, id, event, data.
//
//   - Data is split into lines at CR, LF and CRLF, and readers get LF for each of them. Without
//     data, readers report no event. So an event with only an ID is a bookmark: it sets the last
//     event id of the reader, and nothing else.
//   - A Name or ID that contains NUL, CR or LF is left out. If only these bytes were removed,
//     the id could become that of another event.
//   - A Retry below one millisecond is left out.
//   - If nothing remains, no bytes are appended.
//
// AppendEvent keeps no reference to e.Data. It allocates only if dst is too small.
func AppendEvent(dst []byte, e Event) []byte {
	start := len(dst)
	dst = AppendRetry(dst, e.Retry)
	dst = appendField(dst, "id: ", e.ID)
	dst = appendField(dst, "event: ", e.Name)
	dst = appendData(dst, e.Data)
	if len(dst) == start {
		return dst
	}
	return append(dst, '\n')
}

// AppendRetry appends a line with a reconnection time to dst, if it is at least a millisecond, and
// returns the extended slice. Readers apply it at the end of the line. No blank line follows,
// because some readers treat every blank line as an event.
func AppendRetry(dst []byte, retry time.Duration) []byte {
	ms := retry.Milliseconds()
	if ms <= 0 {
		return dst
	}
	dst = append(dst, "retry: "...)
	dst = strconv.AppendInt(dst, ms, 10)
	return append(dst, '\n')
}

func appendField(dst []byte, field, value string) []byte {
	if value == "" || strings.ContainsAny(value, "\x00\r\n") {
		return dst
	}
	dst = append(dst, field...)
	dst = append(dst, value...)
	return append(dst, '\n')
}

func appendData(dst, data []byte) []byte {
	for more := len(data) > 0; more; {
		var line []byte
		line, data, more = cutLine(data)
		dst = append(dst, "data: "...)
		dst = append(dst, line...)
		dst = append(dst, '\n')
	}
	return dst
}

// AppendComment appends a comment and a blank line to dst and returns the extended slice. Each line
// of the text becomes a comment line. Readers ignore comments, but comments keep an idle connection
// open. Do not call AppendComment in the middle of a frame, because the blank line would end it.
func AppendComment(dst []byte, text string) []byte {
	return append(AppendCommentLine(dst, text), '\n')
}

// AppendCommentLine is AppendComment without the blank line, for readers that treat every blank
// line as an event.
func AppendCommentLine(dst []byte, text string) []byte {
	dst = append(dst, ':')
	for i := range len(text) {
		switch c := text[i]; {
		case c == '\r' && i+1 < len(text) && text[i+1] == '\n':
			// The LF that follows ends the line.
		case c == '\r', c == '\n':
			dst = append(dst, "\n:"...)
		default:
			dst = append(dst, c)
		}
	}
	return append(dst, '\n')
}

// window is how many bytes lineEnd searches for an LF before it searches them for a CR. Without
// this limit, the time for a text with many CRs and no LF would grow with the square of its length.
const window = 1024

// lineEnd returns the index of the first CR or LF in b, or -1.
func lineEnd(b []byte) int {
	for off := 0; off < len(b); off += window {
		part := b[off:min(off+window, len(b))]
		lf := bytes.IndexByte(part, '\n')
		if lf >= 0 {
			part = part[:lf]
		}
		if cr := bytes.IndexByte(part, '\r'); cr >= 0 {
			return off + cr
		}
		if lf >= 0 {
			return off + lf
		}
	}
	return -1
}

// cutLine splits b after its first line. It returns the line without its end, which is CRLF, LF or
// CR. If there is no line end, the line is all of b, and more is false.
func cutLine(b []byte) (line, rest []byte, more bool) {
	i := lineEnd(b)
	if i < 0 {
		return b, nil, false
	}
	if b[i] == '\r' && i+1 < len(b) && b[i+1] == '\n' {
		return b[:i], b[i+2:], true
	}
	return b[:i], b[i+1:], true
}
