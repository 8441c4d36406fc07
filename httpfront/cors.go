package httpfront

import (
	"bytes"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"
	"golang.org/x/net/http/httpguts"
)

// anyOrigin allows every origin. Such answers are the same for all clients, so they need no Vary,
// and browsers send no credentials for them.
const anyOrigin = "*"

// cors decides which answers a page of another origin may read. It does not prevent requests.
type cors struct {
	origins    map[string]struct{} // nil allows every origin
	subdomains []subdomains
}

// subdomains matches origins that have the name of a subdomain between before and after.
type subdomains struct{ before, after string }

// newCORS returns the rules for a list of origins, all of which ParseOrigin accepts.
func newCORS(origins []string) cors {
	if len(origins) == 0 || origins[0] == anyOrigin {
		return cors{}
	}
	c := cors{origins: make(map[string]struct{}, len(origins))}
	for _, o := range origins {
		o, _ = ParseOrigin(o)
		if before, after, found := strings.Cut(o, "*"); found {
			c.subdomains = append(c.subdomains, subdomains{before, after})
		} else {
			c.origins[o] = struct{}{}
		}
	}
	return c
}

// match returns the origin if the list allows it, else "".
func (c cors) match(origin []byte) string {
	if _, ok := c.origins[string(origin)]; ok {
		return string(origin)
	}
	for _, s := range c.subdomains {
		name, ok1 := bytes.CutPrefix(origin, []byte(s.before))
		name, ok2 := bytes.CutSuffix(name, []byte(s.after))
		if ok1 && ok2 && consistsOf(string(name), "-_.") {
			return string(origin)
		}
	}
	return ""
}

// headers returns the CORS headers of an answer. The argument is the result of match: the request's
// origin if the list allows that origin, and otherwise "". Only listed origins may send cookies and
// other credentials.
func (c cors) headers(origin string) []header {
	if c.origins == nil {
		return []header{{fasthttp.HeaderAccessControlAllowOrigin, anyOrigin}}
	}
	vary := header{fasthttp.HeaderVary, fasthttp.HeaderOrigin}
	if origin == "" {
		return []header{vary}
	}
	return []header{
		{fasthttp.HeaderAccessControlAllowOrigin, origin},
		{fasthttp.HeaderAccessControlAllowCredentials, "true"},
		vary,
	}
}

// apply sets the CORS headers of an answer, and allows pages to read all headers that it may have.
func (c cors) apply(ctx *fasthttp.RequestCtx) {
	h := &ctx.Response.Header
	for _, line := range c.headers(c.match(ctx.Request.Header.Peek(fasthttp.HeaderOrigin))) {
		h.Add(line.name, line.value)
	}
	exposed := exposedHeaders
	if c.origins == nil {
		exposed = anyHeader
	}
	h.Set(fasthttp.HeaderAccessControlExposeHeaders, exposed)
}

// anyHeader allows every header, but only for requests without credentials.
const anyHeader = "*"

// Methods and headers that pages of other origins may always use, and headers that they may read.
const (
	corsMethods    = "GET, POST, OPTIONS"
	corsHeaders    = "Content-Type, Cache-Control, Last-Event-ID, Idempotency-Key, Authorization, X-Auth-Token"
	exposedHeaders = "Retry-After, Location, WWW-Authenticate, Idempotent-Replayed, Date"
)

// preflight answers OPTIONS for every path; p is nil for an unknown one. All headers that a page
// asks for are allowed, because tracing scripts add their own.
func preflight(ctx *fasthttp.RequestCtx, p *path) {
	h := &ctx.Response.Header
	methods, headers := corsMethods, strings.Split(corsHeaders, ", ")
	if p != nil {
		methods = p.corsMethods
		h.Set(fasthttp.HeaderAllow, p.allow)
	}
	for name := range strings.SplitSeq(string(ctx.Request.Header.Peek(fasthttp.HeaderAccessControlRequestHeaders)), ",") {
		name = strings.TrimSpace(name)
		known := func(h string) bool { return strings.EqualFold(h, name) }
		if httpguts.ValidHeaderFieldName(name) && !slices.ContainsFunc(headers, known) {
			headers = append(headers, name)
		}
	}
	h.Set(fasthttp.HeaderAccessControlAllowMethods, methods)
	h.Set(fasthttp.HeaderAccessControlAllowHeaders, strings.Join(headers, ", "))
	h.Set(fasthttp.HeaderAccessControlMaxAge, "86400")
	h.Add(fasthttp.HeaderVary, fasthttp.HeaderAccessControlRequestHeaders)
	ctx.SetStatusCode(fasthttp.StatusNoContent)
}
