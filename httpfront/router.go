package httpfront

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"
)

// path is a pattern with its methods.
type path struct {
	pattern pattern
	methods map[string]action
	allow   string // the value of the header Allow
	probe   bool   // see route

	corsMethods string // the methods that a preflight allows
}

// action is one method of a path.
type action struct {
	route
	params parameters
	stream bool // the answer is an event stream
}

// router finds the path of a request. It never changes.
type router struct {
	exact    map[string]*path
	patterns []*path // a narrower pattern comes before those that cover it
}

// newRouter returns the router for a table of routes.
func newRouter(table []route) (router, error) {
	rt := router{exact: make(map[string]*path)}
	byText := make(map[string]*path)
	for _, r := range table {
		p, ok := byText[r.pattern]
		if !ok {
			form, err := parsePattern(r.pattern, r.program)
			if err != nil {
				return rt, err
			}
			p = &path{pattern: form, methods: make(map[string]action)}
			byText[r.pattern] = p
			if len(form.names) == 0 {
				rt.exact[r.pattern] = p
			} else {
				rt.patterns = append(rt.patterns, p)
			}
		}
		p.add(r)
	}
	slices.SortStableFunc(rt.patterns, func(a, b *path) int {
		return cmp.Or(a.pattern.compare(&b.pattern), strings.Compare(a.pattern.text, b.pattern.text))
	})
	for _, p := range byText {
		p.finish()
	}
	return rt, nil
}

// add adds a method. GET also answers HEAD, unless there is a route for HEAD. A program's stream
// has no HEAD, because opening it may have effects.
func (p *path) add(r route) {
	stream := strings.HasPrefix(r.answers, typeStream)
	a := action{route: r, params: parametersOf(r), stream: stream}
	p.allowMethod(r.method)
	p.methods[r.method] = a
	if r.method == fasthttp.MethodGet && (!stream || !r.program) {
		if _, ok := p.methods[fasthttp.MethodHead]; !ok {
			p.allowMethod(fasthttp.MethodHead)
			p.methods[fasthttp.MethodHead] = a
		}
	}
	p.probe = p.probe || r.probe
}

func (p *path) allowMethod(method string) {
	if _, ok := p.methods[method]; ok {
		return
	}
	if p.allow != "" {
		p.allow += ", "
	}
	p.allow += method
}

// finish sets the lists of methods when all methods are there.
func (p *path) finish() {
	p.allow += ", " + fasthttp.MethodOptions
	p.corsMethods = corsMethods
	for method := range p.methods {
		// Browsers send no preflight for HEAD.
		if !strings.Contains(corsMethods, method) && method != fasthttp.MethodHead {
			p.corsMethods = p.allow
		}
	}
}

// find returns the path that matches raw, an undecoded path, and the undecoded values of its names.
// It returns nil if no path matches.
func (rt *router) find(raw []byte) (p *path, values [][]byte) {
	if p, ok := rt.exact[string(raw)]; ok {
		return p, nil
	}
	for _, p := range rt.patterns {
		if values, ok := p.pattern.match(raw); ok {
			return p, values
		}
	}
	return nil, nil
}

// otherPaths suggests what to use instead of paths that other servers have.
var otherPaths = []struct{ words, instead string }{
	{"mercure hub", "POST /broadcast?room=NAME publishes, and GET /connect?room=NAME opens a stream"},
	{"publish pub send emit push message messages", "POST /broadcast?room=NAME publishes, and GET /rooms/NAME/history has the last messages"},
	{"subscribe sub stream streams sse uni_sse listen eventsource", "GET /connect?room=NAME opens a stream"},
	{"history", "GET /rooms/NAME/history has the last messages of a room"},
	{"subscribers users presence", "GET /rooms/NAME/subscribers lists the streams of a room"},
	{"room rooms channel channels topic topics", "GET /rooms/NAME describes a room"},
	{"ticket tickets", "POST /ticket exists only if the server has keys for tokens (--jwt-key-file)"},
	{"healthz livez live ping status", "GET /health says whether the server is alive"},
	{"readyz", "GET /ready says whether the server is ready"},
	{"metrics debug pprof", "it is at the admin address, 127.0.0.1:8081 unless it was changed"},
}

// notFound is the answer to an unknown path. It suggests another one, but repeats nothing of the
// path.
func (rt *router) notFound(path []byte) refusal {
	const nothing = "There is nothing at this path"
	for _, part := range slices.Backward(strings.Split(strings.ToLower(string(path)), "/")) {
		for _, other := range otherPaths {
			if slices.Contains(strings.Fields(other.words), part) {
				return errNotFound.withMessage(nothing + ": " + other.instead + ".")
			}
		}
		if p := rt.exact["/"+part]; part != "" && p != nil {
			return errNotFound.withMessage(nothing + ": write " + p.pattern.text + p.roomQuery() + ".")
		}
	}
	if !rt.exact[rootPattern].methods[fasthttp.MethodGet].program {
		return errNotFound.withMessage(nothing + ": GET / lists what there is.")
	}
	return errNotFound
}

// roomQuery returns the query with a room for paths that need one, else "".
func (p *path) roomQuery() string {
	for _, a := range p.methods {
		if slices.Contains(a.params.allowed, "room") {
			return "?room=NAME"
		}
	}
	return ""
}

// pattern matches paths. {name} matches one segment, and {name...} at the end matches the rest of
// the path. http.ServeMux would decode and clean the paths, and redirect where a segment is empty.
type pattern struct {
	text       string
	segments   []segment
	names      []string // of the segments that are not literal, in their order
	allowEmpty bool     // {name} also matches an empty segment
}

// segment is the part of a pattern between two slashes.
type segment struct {
	kind segmentKind
	text string // the literal text, or the name
}

// segmentKind says what a segment matches. Later constants match more.
type segmentKind uint8

const (
	literal segmentKind = iota
	single              // one segment
	rest                // the rest of the path, which may be empty
)

// parsePattern parses a pattern. Literals are compared with undecoded paths, so they must not have
// characters that clients escape.
func parsePattern(text string, allowEmpty bool) (pattern, error) {
	p := pattern{text: text, allowEmpty: allowEmpty}
	path, ok := strings.CutPrefix(text, "/")
	if !ok {
		return p, fmt.Errorf("pattern %q does not begin with a slash", text)
	}
	parts := strings.Split(path, "/")
	for i, part := range parts {
		s, err := parseSegment(part)
		switch {
		case err != nil:
			return p, fmt.Errorf("pattern %q: %w", text, err)
		case s.kind == rest && i < len(parts)-1:
			return p, fmt.Errorf("pattern %q: {%s...} must be the last segment", text, s.text)
		case s.kind != literal && slices.Contains(p.names, s.text):
			return p, fmt.Errorf("pattern %q has {%s} twice", text, s.text)
		case s.kind != literal:
			p.names = append(p.names, s.text)
		}
		p.segments = append(p.segments, s)
	}
	return p, nil
}

func parseSegment(part string) (segment, error) {
	name, ok := strings.CutPrefix(part, "{")
	if !ok {
		if i := strings.IndexFunc(part, func(r rune) bool { return r <= ' ' || r >= 0x7f || strings.ContainsRune(`{}%?#`, r) }); i >= 0 {
			return segment{}, fmt.Errorf("character %q", part[i])
		}
		return segment{literal, part}, nil
	}
	name, ok = strings.CutSuffix(name, "}")
	name, many := strings.CutSuffix(name, "...")
	if !ok || !validName(name) {
		return segment{}, fmt.Errorf("segment %q is neither {name} nor {name...}", part)
	}
	if many {
		return segment{rest, name}, nil
	}
	return segment{single, name}, nil
}

// match reports whether the pattern matches raw, an undecoded path, and returns the undecoded
// values of the names in their order.
func (p *pattern) match(raw []byte) (values [][]byte, ok bool) {
	if len(raw) == 0 || raw[0] != '/' {
		return nil, false
	}
	left, more := raw[1:], true
	for _, s := range p.segments {
		if !more {
			return nil, false
		}
		if s.kind == rest {
			return append(values, left), true
		}
		var part []byte
		part, left, more = bytes.Cut(left, []byte{'/'})
		switch {
		case s.kind == literal && string(part) != s.text, s.kind == single && len(part) == 0 && !p.allowEmpty:
			return nil, false
		case s.kind == single:
			values = append(values, part)
		}
	}
	return values, !more
}

// covers reports whether p matches every path that q matches. It does not depend on allowEmpty if
// only one of them has it.
func (p *pattern) covers(q *pattern) bool {
	for i, s := range p.segments {
		if i >= len(q.segments) {
			return false
		}
		other := q.segments[i]
		switch {
		case s.kind == rest:
			return true
		case other.kind > s.kind, s.kind == literal && other.text != s.text:
			return false
		case s.kind == single && other == (segment{literal, ""}) && !p.allowEmpty:
			return false
		}
	}
	return len(p.segments) == len(q.segments)
}

// overlaps reports whether both match at least one common path.
func (p *pattern) overlaps(q *pattern) bool {
	for i := range min(len(p.segments), len(q.segments)) {
		a, b := p.segments[i], q.segments[i]
		switch {
		case a.kind == rest, b.kind == rest:
			return true
		case a.kind == literal && b.kind == literal && a.text != b.text,
			a == (segment{literal, ""}) && b.kind == single && !q.allowEmpty,
			b == (segment{literal, ""}) && a.kind == single && !p.allowEmpty:
			return false
		}
	}
	return len(p.segments) == len(q.segments)
}

// narrower reports whether p matches only a part of the paths that q matches.
func (p *pattern) narrower(q *pattern) bool { return q.covers(p) && !p.covers(q) }

// compare sorts a narrower pattern before those that cover it: it has the smaller kind at the first
// segment where the kinds differ.
func (p *pattern) compare(q *pattern) int {
	return slices.CompareFunc(p.segments, q.segments, func(a, b segment) int { return cmp.Compare(a.kind, b.kind) })
}
