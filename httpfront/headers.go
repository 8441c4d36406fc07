package httpfront

import (
	"bytes"
	"net/http"
	"strings"

	"github.com/valyala/fasthttp"
)

// Content types, and names and values of headers.
const (
	typeJSON        = "application/json"
	typeStream      = "text/event-stream"               // of a program's own streams
	typeStreamUTF8  = "text/event-stream;charset=utf-8" // Python's requests would take the text for Latin-1 without it
	typeHTML        = "text/html; charset=utf-8"
	typeCSS         = "text/css; charset=utf-8"
	typeJavaScript  = "text/javascript; charset=utf-8"
	typeAny         = "*/*" // of answers that are not this package's
	cacheNever      = "no-store"
	cacheRevalidate = "no-cache"
	headerNosniff   = "X-Content-Type-Options"
	headerLastID    = "Last-Event-ID"
	headerIdemKey   = "Idempotency-Key"
	headerReplayed  = "Idempotent-Replayed"
	headerToken     = "X-Auth-Token"
	headerUser      = "Parlor-User"
	headerAddress   = "Parlor-Client-Address" // of the client, and not of a proxy
	headerReferrer  = "Referrer-Policy"
	headerCSP       = "Content-Security-Policy"
	headerNoBuffer  = "X-Accel-Buffering"

	// streamCache keeps proxies from storing, sharing and compressing a stream. Some proxies
	// respect no-store, others only private.
	streamCache = "no-cache, no-transform, no-store, private"
)

// acceptsHTML reports whether an Accept header names text/html, as that of a browser does when it
// opens a page.
func acceptsHTML(accept string) bool {
	return strings.Contains(strings.ToLower(accept), "text/html")
}

// isHopByHop reports whether a header, by its canonical name, is about one connection or about how
// the body is framed on it.
func isHopByHop(name string) bool {
	switch name {
	case "Connection", "Proxy-Connection", "Keep-Alive", "Te", "Transfer-Encoding", "Upgrade",
		"Trailer", "Proxy-Authenticate", "Proxy-Authorization", "Content-Length", "Expect":
		return true
	}
	return false
}

// endToEndHeaders returns the headers of a request without those about the connection. The lines
// have passed checkHead.
func endToEndHeaders(raw []byte) http.Header {
	header := make(http.Header)
	for line := range bytes.SplitSeq(raw, []byte("\r\n")) {
		name, value, ok := bytes.Cut(line, []byte{':'})
		if ok {
			header.Add(string(name), string(bytes.Trim(value, " \t")))
		}
	}
	return dropHopByHop(header)
}

// dropHopByHop removes the headers about one connection, and those that the header Connection
// lists. The names are canonical. It returns the header.
func dropHopByHop(header http.Header) http.Header {
	for _, list := range header[fasthttp.HeaderConnection] {
		for name := range strings.SplitSeq(list, ",") {
			header.Del(strings.TrimSpace(name))
		}
	}
	for name := range header {
		if isHopByHop(name) {
			delete(header, name)
		}
	}
	return header
}

// headerSize returns the number of lines in a header, and the bytes of their names and values.
func headerSize(header http.Header) (lines, size int) {
	for name, values := range header {
		for _, value := range values {
			lines++
			size += len(name) + len(value)
		}
	}
	return lines, size
}

// consistsOf reports whether s is not empty and has only ASCII letters, digits and the given marks.
func consistsOf(s, marks string) bool {
	for i := range len(s) {
		c := s[i]
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
		case strings.IndexByte(marks, c) >= 0:
		default:
			return false
		}
	}
	return s != ""
}
