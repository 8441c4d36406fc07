package axes

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
)

// For returns the kind of connection for a request, given as the text of HTTP/1.1. That is c, unless c
// is HTTP2 and Go's client can't say the same in HTTP/2: the text is malformed, or is about the
// connection itself. Such a request goes to the same server with HTTP/1.1.
func (c Connection) For(request string) Connection {
	if c != HTTP2 {
		return c
	}
	req, err := http.ReadRequest(bufio.NewReader(strings.NewReader(request)))
	if err == nil {
		_, err = io.Copy(io.Discard, req.Body)
	}
	if err != nil || req.Proto != "HTTP/1.1" || req.Host == "" || req.Header.Get("Connection") != "" ||
		!strings.HasPrefix(req.RequestURI, "/") || strings.HasPrefix(req.RequestURI, "//") {
		return TLS
	}
	return HTTP2
}

// translated is a connection on which a test speaks HTTP/1.1, while the server gets HTTP/2. If the
// server resets a stream, the text of its answer breaks off and the connection ends.
type translated struct {
	net.Conn // the test's end of a pipe
	tcp      net.Conn
	cancel   context.CancelFunc
}

// overHTTP2 starts the translation for a new TCP connection. It ends with Close, or after an error.
func overHTTP2(tcp net.Conn) net.Conn {
	ctx, cancel := context.WithCancel(context.Background())
	near, far := net.Pipe()
	go func() {
		defer far.Close()
		transport := HTTP2.Transport()
		transport.DisableCompression = true
		transport.DialContext = func(context.Context, string, string) (net.Conn, error) { return tcp, nil }
		server, err := transport.NewClientConn(ctx, "https", tcp.RemoteAddr().String())
		if err != nil {
			return
		}
		defer server.Close()
		for requests := bufio.NewReader(far); err == nil; {
			err = translate(ctx, requests, server, far)
		}
	}()
	return &translated{near, tcp, cancel}
}

// Close implements net.Conn.
func (c *translated) Close() error {
	c.cancel()
	_ = c.tcp.Close() // the translation may have closed it
	return c.Conn.Close()
}

// LocalAddr implements net.Conn.
func (c *translated) LocalAddr() net.Addr { return c.tcp.LocalAddr() }

// translate passes on one request and its answer.
func translate(ctx context.Context, requests *bufio.Reader, server http.RoundTripper, answers io.Writer) error {
	req, err := http.ReadRequest(requests)
	if err != nil {
		return err
	}
	// Opaque keeps package url from escaping the path in its own way.
	path, query, _ := strings.Cut(req.RequestURI, "?")
	req.URL, req.RequestURI = &url.URL{Scheme: "https", Host: req.Host, Opaque: path, RawQuery: query}, ""
	req.Header.Del("Connection")
	if _, ok := req.Header["User-Agent"]; !ok {
		req.Header["User-Agent"] = nil // else package http adds its own
	}
	last := req.Close
	req.Close = false

	answer, err := server.RoundTrip(req.WithContext(ctx))
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	answer.ProtoMajor, answer.ProtoMinor = 1, 1
	// With HTTP/1.1, an event stream is sent in chunks, and its connection ends with it.
	events := req.Method == http.MethodGet && strings.HasPrefix(answer.Header.Get("Content-Type"), "text/event-stream")
	if events || answer.ContentLength < 0 {
		answer.ContentLength = -1
		answer.TransferEncoding = []string{"chunked"}
	}
	if err := answer.Write(answers); err != nil {
		return err
	}
	if last || events {
		return io.EOF
	}
	return nil
}
