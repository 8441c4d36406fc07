package httpfront

import (
	"bytes"
	"encoding/json"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/httpfront/auth"
)

// noRoute is the label of requests without a route, in metrics and logs.
const noRoute = "none"

// request is the request for a handler. It is valid until the handler returns.
type request struct {
	ctx    *fasthttp.RequestCtx
	path   *path    // nil if there is no route
	values [][]byte // undecoded values of the names in the path's pattern
	target target
	query  query
	client netip.Addr // the client's address, also behind trusted proxies; may be the zero Addr
	stream bool       // the answer is an event stream

	checksTokens bool         // tokens are verified; only then are the following fields set
	needs        Right        // what the route asks for
	claims       *auth.Claims // of the token; nil without one
	ticket       string       // not redeemed yet; empty for none
}

// route returns the label of the route in metrics and logs.
func (rq *request) route() string {
	if rq.path == nil {
		return noRoute
	}
	return rq.path.pattern.text
}

// pathValue returns the decoded value of a name in the path's pattern, or "" if it is not well-formed.
func (rq *request) pathValue(name string) string {
	if value, ok := unescape(string(rq.rawValue(name)), false); ok {
		return value
	}
	return ""
}

// rawValue returns the undecoded value of a name in the path's pattern, or nil.
func (rq *request) rawValue(name string) []byte {
	i := slices.Index(rq.path.pattern.names, name)
	if i < 0 {
		return nil
	}
	return rq.values[i]
}

// serve answers one request.
func (s *Server) serve(ctx *fasthttp.RequestCtx) {
	start := time.Now()
	rq := &request{ctx: ctx}
	s.busy.Add(1)
	defer func() {
		s.busy.Add(-1)
		if p := recover(); p != nil {
			s.log.Error("handler panicked", "route", rq.route(), "panic", p, "stack", string(debug.Stack()))
			s.refuse(rq, errInternal)
		}
		if s.shuttingDown.Load() {
			ctx.SetConnectionClose()
		}
		s.metrics.request(rq.route(), ctx.Response.StatusCode(), time.Since(start))
	}()
	s.setCommonHeaders(ctx)
	if err := s.dispatch(rq); err != nil {
		s.refuse(rq, err)
	}
}

// setCommonHeaders sets the headers that every answer has.
func (s *Server) setCommonHeaders(ctx *fasthttp.RequestCtx) {
	ctx.Response.Header.Set(headerNosniff, "nosniff")
	s.cors.apply(ctx)
}

// dispatch checks the request, finds its route and calls the handler.
func (s *Server) dispatch(rq *request) error {
	h := &rq.ctx.Request.Header
	if err := checkRequest(h); err != nil {
		return err
	}
	var err error
	if rq.target, err = parseTarget(h.RequestURI(), h.Host()); err != nil {
		return err
	}
	p, values := s.router.find(rq.target.path)
	if (p == nil || !p.probe) && !s.hosts.allows(string(rq.target.host)) {
		return errHost
	}
	if string(h.Method()) == fasthttp.MethodOptions {
		if _, err := url.PathUnescape(string(rq.target.path)); err != nil {
			p = nil // no route would accept it
		}
		preflight(rq.ctx, p)
		return nil
	}
	if p == nil {
		return s.router.notFound(rq.target.path)
	}
	rq.path, rq.values = p, values
	action, ok := p.methods[string(h.Method())]
	if !ok && !isMethod(string(h.Method())) {
		return errMethod
	}
	if !ok {
		return methodRefused(p.allow)
	}
	rq.client, rq.stream = clientAddr(rq.ctx, s.cfg.TrustedProxies), action.stream
	if rq.query, err = parseQuery(rq.target.query); err != nil {
		return err
	}
	if err := action.params.check(rq.query); err != nil {
		return err
	}
	if !action.program {
		s.applyDefaultKind(rq)
	}
	if err := s.auth.authenticate(rq, action); err != nil {
		return err
	}
	return action.handle(rq)
}

// refuse answers with an error and counts it. It logs faults of the server or of the program.
func (s *Server) refuse(rq *request, err error) {
	if a, ok := errors.AsType[*programAnswer](err); ok {
		if a.status >= 400 {
			s.metrics.refused("program")
		}
		if err = rq.answerReply(a.reply()); err == nil {
			return
		}
	}
	r := refusalOf(err)
	s.metrics.refused(r.reason())
	_, expected := errors.AsType[refusal](err)
	if !r.ofBehaviour && (r.code == errInternal.code && !expected || r.code == errBadAnswer.code) {
		s.log.Error("request failed", "route", rq.route(), "error", err)
	}
	if !rq.ctx.Hijacked() { // else streamAPI.refuse tells the client to reconnect
		writeRefusal(rq.ctx, r)
	}
}

// writeRefusal writes a refusal as the answer. Headers that are already set stay.
func writeRefusal(ctx *fasthttp.RequestCtx, r refusal) {
	h := &ctx.Response.Header
	ctx.SetStatusCode(r.status)
	h.SetContentType(typeJSON)
	h.Set(fasthttp.HeaderCacheControl, cacheNever)
	if r.retryAfter > 0 {
		h.Set(fasthttp.HeaderRetryAfter, strconv.Itoa(r.retryAfter))
	}
	if r.challenge != "" {
		h.Set(fasthttp.HeaderWWWAuthenticate, r.challenge)
	}
	if r.allow != "" {
		h.Set(fasthttp.HeaderAllow, r.allow)
	}
	if r.close {
		h.SetConnectionClose()
	}
	ctx.Response.SetBodyRaw(r.json())
}

// answerJSON answers 200 with a JSON body, which must not be changed afterwards.
func (rq *request) answerJSON(body []byte) {
	h := &rq.ctx.Response.Header
	h.SetContentType(typeJSON)
	h.Set(fasthttp.HeaderCacheControl, cacheNever)
	rq.ctx.Response.SetBodyRaw(body)
}

// answer answers 200 with v as JSON.
func (rq *request) answer(v any) error {
	var buf bytes.Buffer
	enc := json.NewEncoder(&buf)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return err
	}
	rq.answerJSON(bytes.TrimSuffix(buf.Bytes(), []byte{'\n'}))
	return nil
}

// applyDefaultKind adds the default kind to a request without one. A client that forgets the kind
// of a program's own room gets a stream without events, so the log says once what to do.
func (s *Server) applyDefaultKind(rq *request) {
	if kind, err := rq.query.one("kind"); err != nil || kind != "" {
		return
	}
	if rq.route() == "/ticket" && rq.query.has(paramStream) { // a durable stream has no kind
		return
	}
	if s.cfg.DefaultKind != "" {
		rq.query = slices.DeleteFunc(rq.query, func(p param) bool { return p.key == "kind" })
		rq.query = append(rq.query, param{"kind", s.cfg.DefaultKind})
		return
	}
	if !rq.stream {
		return
	}
	s.kindHint.Do(func() {
		if own := slices.DeleteFunc(s.rooms.kindNames(), func(k string) bool { return k == actors.DefaultKind }); len(own) > 0 {
			s.log.Info("a client opened a stream without a kind, so it gets a room of the default kind", "default", actors.DefaultKind,
				"other kinds", strings.Join(own, ", "), "hint", "add ?kind=KIND to the URL, or set DefaultKind in the program")
		}
	})
}

// joinedHeader returns the value of a request header that may have several lines.
func joinedHeader(ctx *fasthttp.RequestCtx, name string) string {
	values := ctx.Request.Header.PeekAll(name)
	if len(values) == 1 {
		return string(values[0])
	}
	return string(bytes.Join(values, []byte(",")))
}

// checkRequest refuses ambiguous requests that fasthttp accepts. If a proxy and this server read a
// request differently, attackers can use that to smuggle another one past the proxy.
func checkRequest(h *fasthttp.RequestHeader) error {
	// A later minor version can be answered as HTTP/1.1 (RFC 9110, 2.5).
	if minor, ok := bytes.CutPrefix(h.Protocol(), []byte("HTTP/1.")); !ok || len(minor) != 1 {
		return errVersion
	}
	if err := checkHead(h.RawHeaders()); err != nil {
		return err
	}
	expect := h.Peek(fasthttp.HeaderExpect)
	if len(expect) > 0 && !bytes.EqualFold(expect, []byte("100-continue")) {
		return errExpect
	}
	return nil
}

// isMethod reports whether HTTP defines the method.
func isMethod(method string) bool {
	switch method {
	case fasthttp.MethodGet, fasthttp.MethodHead, fasthttp.MethodPost, fasthttp.MethodPut, fasthttp.MethodPatch,
		fasthttp.MethodDelete, fasthttp.MethodConnect, fasthttp.MethodOptions, fasthttp.MethodTrace:
		return true
	}
	return false
}

// checkHead checks the raw header lines. It refuses folded lines, white space in or after names,
// line ends other than CRLF, encodings other than chunked, and a body with two lengths.
func checkHead(raw []byte) error {
	var length, encoding bool
	for len(raw) > 0 {
		line, rest, _ := bytes.Cut(raw, []byte{'\n'})
		raw = rest
		line, crlf := bytes.CutSuffix(line, []byte{'\r'})
		if !crlf {
			return errMalformed
		}
		if len(line) == 0 {
			break
		}
		name, value, ok := bytes.Cut(line, []byte{':'})
		if !ok || len(name) == 0 || bytes.ContainsAny(name, " \t") {
			return errMalformed
		}
		switch {
		case bytes.EqualFold(name, []byte(fasthttp.HeaderContentLength)):
			length = true
		case bytes.EqualFold(name, []byte(fasthttp.HeaderTransferEncoding)):
			if encoding = true; !bytes.EqualFold(bytes.TrimSpace(value), []byte("chunked")) {
				return errMalformed
			}
		}
	}
	if length && encoding {
		return errFraming
	}
	return nil
}

// target is the undecoded target of a request. Since nothing is normalised, each path has only one
// spelling. The slices belong to the request.
type target struct {
	host  []byte
	path  []byte
	query []byte
}

// parseTarget splits a request target, which is a path, a URL or "*". The host of a URL replaces
// the header Host.
func parseTarget(uri, host []byte) (target, error) {
	t := target{host: host}
	if len(uri) > 0 && uri[0] != '/' && string(uri) != "*" {
		rest, ok := cutScheme(uri)
		if !ok {
			return target{}, errTarget
		}
		end := bytes.IndexAny(rest, "/?")
		if end < 0 {
			end = len(rest)
		}
		t.host, uri = rest[:end], rest[end:]
		if len(t.host) == 0 || bytes.IndexByte(t.host, '@') >= 0 {
			return target{}, errTarget
		}
	}
	t.path, t.query, _ = bytes.Cut(uri, []byte{'?'})
	if len(t.path) == 0 {
		t.path = []byte{'/'}
	}
	return t, nil
}

func cutScheme(uri []byte) ([]byte, bool) {
	scheme, rest, ok := bytes.Cut(uri, []byte("://"))
	return rest, ok && (bytes.EqualFold(scheme, []byte("http")) || bytes.EqualFold(scheme, []byte("https")))
}

// clientAddr returns the IP address of the client, or else the zero Addr. If the connection
// comes from a trusted proxy, it is the last entry of X-Forwarded-For that is not a trusted proxy.
// A trusted proxy wrote that entry; earlier ones may be forged. The header Forwarded is ignored: a
// proxy that sets one of the two headers passes on the other as the client sent it.
func clientAddr(ctx *fasthttp.RequestCtx, proxies []netip.Prefix) netip.Addr {
	trusted := func(addr netip.Addr) bool {
		return slices.ContainsFunc(proxies, func(p netip.Prefix) bool { return p.Contains(addr) })
	}
	addr := peerAddr(ctx.RemoteAddr())
	if !trusted(addr) {
		return addr
	}
	hops := strings.Split(joinedHeader(ctx, fasthttp.HeaderXForwardedFor), ",")
	for i := len(hops) - 1; i >= 0; i-- {
		hop, ok := parseHop(strings.TrimSpace(hops[i]))
		if !ok {
			break
		}
		if addr = hop; !trusted(addr) {
			break
		}
	}
	return addr
}

// parseHop parses an entry of X-Forwarded-For. Some proxies add a port, or brackets around an IPv6
// address.
func parseHop(text string) (netip.Addr, bool) {
	if inner, ok := strings.CutPrefix(text, "["); ok && strings.HasSuffix(inner, "]") {
		text = strings.TrimSuffix(inner, "]")
	}
	addr, err := netip.ParseAddr(text)
	if err != nil {
		withPort, err := netip.ParseAddrPort(text)
		if err != nil {
			return netip.Addr{}, false
		}
		addr = withPort.Addr()
	}
	return canonicalAddr(addr), true
}

// peerAddr returns the IP address of the other end of a connection, or the zero Addr.
func peerAddr(peer net.Addr) netip.Addr {
	tcp, ok := peer.(*net.TCPAddr)
	if !ok {
		return netip.Addr{}
	}
	return canonicalAddr(tcp.AddrPort().Addr())
}

// canonicalAddr returns the only form in which an address is compared.
func canonicalAddr(addr netip.Addr) netip.Addr { return addr.Unmap().WithZone("") }
