package httpfront

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/durable"
)

// route is one row of the table of routes.
type route struct {
	method     string
	pattern    string
	handle     func(*request) error
	query      string // names of the query parameters, separated by spaces; empty allows every parameter
	about      string // description in GET /; a route without one is not listed there
	answers    string // content type of the answer
	maxBody    int    // bytes of a request's body; 0 means Config.MaxBody
	needs      Right  // what the client needs for the route; a room may need more
	public     bool   // tokens are neither needed nor verified
	program    bool   // from Config.Routes: {name} in its pattern also matches an empty segment
	customCode bool   // a room or a program answers, and may use query parameters of its own
	probe      bool   // answered for every Host, because probes name the address
}

// table returns Parlor's own routes. GET also answers HEAD.
func (s *Server) table() []route {
	get, post := fasthttp.MethodGet, fasthttp.MethodPost
	api := &s.api
	table := []route{
		{method: get, pattern: "/connect", handle: s.streams.connect(actors.Named), query: streamParams, about: "Server-Sent Events connection endpoint", answers: typeStream},
		{method: post, pattern: "/broadcast", handle: api.broadcast, query: broadcastParams, about: "Broadcast messages to all connected clients", answers: typeJSON},
		{method: get, pattern: "/events", handle: s.streams.connect(actors.Plain), query: streamParams, about: "Server-Sent Events without event names, for onmessage", answers: typeStreamUTF8},
		{method: get, pattern: "/rooms", handle: api.listRooms, query: roomListParams, needs: Everything, about: "Rooms awake on this node", answers: typeJSON},
		{method: post, pattern: "/rooms", handle: api.createRoom, query: roomParams, about: "A new room without a name", answers: typeJSON},
		{method: get, pattern: "/rooms/{room}", handle: api.withRoom(api.room, accessSubscribe), query: roomParams, about: "One room: its object id, position and connection count", answers: typeJSON},
		{method: fasthttp.MethodDelete, pattern: "/rooms/{room}", handle: api.withRoom(api.deleteRoom, accessDelete), query: roomParams, about: "Delete a room", answers: typeJSON},
		{method: get, pattern: "/rooms/{room}/inspect", handle: api.withRoom(api.inspect, accessInspect), query: inspectParams, about: "What a room has: stored values, alarms, work and subscribers", answers: typeJSON},
		{method: get, pattern: "/rooms/{room}/history", handle: api.withRoom(api.history, accessSubscribe), query: roomParams, about: "The messages that a room keeps", answers: typeJSON},
		{method: get, pattern: "/rooms/{room}/subscribers", handle: api.withRoom(api.subscribers, accessPresence), query: roomParams, about: "The streams of a room", answers: typeJSON},
		{method: fasthttp.MethodDelete, pattern: "/rooms/{room}/subscribers/{client}", handle: api.withRoom(api.disconnect, accessPresence, accessPublish), query: roomParams, about: "End a client's streams of a room", answers: typeJSON},
		{method: get, pattern: "/members", handle: s.status.members, needs: Everything, about: "The ring: its members and version", answers: typeJSON},
		{method: get, pattern: "/health", handle: s.status.answerHealth, public: true, probe: true, about: "Liveness and statistics", answers: typeJSON},
		{method: get, pattern: "/kafka/status", handle: s.status.kafkaStatus, public: true, about: "Whether Kafka can be reached, as producer and as consumer", answers: typeJSON},
		{method: get, pattern: "/ready", handle: s.status.answerReady, public: true, probe: true, about: "Readiness for load balancers", answers: typeJSON},
		{method: get, pattern: rootPattern, handle: s.status.root, public: true, answers: typeJSON},
	}
	durableRoutes := s.durableRoutes()
	if s.cfg.Auth != nil && s.cfg.Tickets != nil {
		tickets := &ticketAPI{roomAPI: s.api}
		if durableRoutes != nil {
			tickets.lasting, _ = s.cfg.Tickets.(lastingTickets)
		}
		table = append(table, route{
			method: post, pattern: "/ticket", handle: tickets.issue, query: ticketParams, needs: Authenticated,
			about: "A ticket for the URL of one stream, in exchange for a token", answers: typeJSON,
		})
	}
	about := "Requests of any method that the room itself answers"
	for _, pattern := range []string{"/rooms/{room}/fetch/{rest...}", "/rooms/{room}/fetch"} {
		for _, method := range []string{get, post, fasthttp.MethodPut, fasthttp.MethodPatch, fasthttp.MethodDelete} {
			table = append(table, route{
				method: method, pattern: pattern, handle: api.fetch, about: about, answers: typeAny,
				maxBody: actors.MaxBody, customCode: true,
			})
			about = ""
		}
	}
	return slices.Concat(table, consoleRoutes(), durableRoutes)
}

// durableRoutes returns the routes of Durable Streams. It returns nil if the program has no such rooms,
// or has routes of its own at their paths.
func (s *Server) durableRoutes() (routes []route) {
	taken := func(r Route) bool { return strings.HasPrefix(r.Pattern, strings.TrimSuffix(durablePath, "/")) }
	if !s.rooms.HasKind(durable.KindName) || slices.ContainsFunc(s.cfg.Routes, taken) {
		return nil
	}
	d := &durableAPI{rooms: s.rooms, auth: s.auth, limits: s.limits, streams: s.streams, metrics: s.metrics}
	// The list is not part of the protocol, so a program may have its path.
	if !slices.ContainsFunc(s.cfg.Routes, func(r Route) bool { return r.Pattern == "/streams" }) {
		routes = append(routes, route{
			method: fasthttp.MethodGet, pattern: "/streams", handle: d.listStreams, query: streamListParams, needs: Authenticated,
			about: "Paths of the Durable Streams", answers: typeJSON,
		}, route{
			method: fasthttp.MethodDelete, pattern: "/streams", handle: d.deleteStreams, query: streamListParams,
			about: "Delete the Durable Streams with a prefix", answers: typeJSON,
		})
	}
	for _, method := range []string{
		fasthttp.MethodGet, fasthttp.MethodHead, fasthttp.MethodPut, fasthttp.MethodPost, fasthttp.MethodDelete,
	} {
		r := route{method: method, pattern: durablePath + "{path...}", handle: d.forward, answers: typeAny, maxBody: durable.MaxAppend, customCode: true}
		if method == fasthttp.MethodHead {
			r.answers = typeStream // so that it takes a ticket, as GET does
		}
		if method == fasthttp.MethodGet {
			r.handle, r.answers, r.maxBody = d.read, typeStream, actors.MaxBody // or the data itself
			r.about = "Durable Streams: append with POST, and read from any offset"
		}
		routes = append(routes, r)
	}
	if s.rooms.HasKind(durable.SubscriptionKind) {
		routes = append(routes, d.subscriptionRoutes()...)
	}
	return routes
}

// rootPattern is the only one of Parlor's patterns that a program may replace.
const rootPattern = "/"

// withRoutes appends the program's routes to the table of Parlor's own, or returns everything that
// is wrong with them.
func (s *Server) withRoutes(table []route, routes []Route) ([]route, error) {
	var bad []error
	own := len(table)
	for _, r := range routes {
		if err := checkRoute(r, table[:own], table[own:]); err != nil {
			bad = append(bad, fmt.Errorf("route %s %s: %w", r.Method, r.Pattern, err))
			continue
		}
		h := r.Handler.spec()
		table = append(table, route{
			method: r.Method, pattern: r.Pattern, about: r.About, answers: h.answers, maxBody: h.maxBody,
			handle: func(rq *request) error { return h.serve(s, rq) },
			needs:  r.Needs, program: true, customCode: h.customCode,
		})
	}
	if slices.ContainsFunc(table[own:], isRoot) {
		table = slices.Concat(slices.DeleteFunc(table[:own:own], isRoot), table[own:])
	}
	return table, errors.Join(bad...)
}

func isRoot(r route) bool { return r.pattern == rootPattern && r.method == fasthttp.MethodGet }

// checkRoute checks a program's route against Parlor's own and against the program's earlier ones.
func checkRoute(r Route, own, theirs []route) error {
	switch r.Method {
	case fasthttp.MethodGet, fasthttp.MethodHead, fasthttp.MethodPost, fasthttp.MethodPut, fasthttp.MethodPatch, fasthttp.MethodDelete:
	default:
		return errors.New("the method is not GET, HEAD, POST, PUT, PATCH or DELETE")
	}
	if r.Needs > Everything {
		return fmt.Errorf("there is no right %d for Needs", r.Needs)
	}
	p, err := parsePattern(r.Pattern, true)
	if err != nil {
		return err
	}
	if r.Handler == nil || r.Handler.spec().serve == nil {
		return errors.New("there is no handler")
	}
	if strings.HasPrefix(r.Handler.spec().answers, typeStream) && r.Method != fasthttp.MethodGet {
		return errors.New("the method of a stream must be GET")
	}
	if r.Pattern != rootPattern {
		if err := checkAgainstOwn(p, own); err != nil {
			return err
		}
	}
	for _, other := range theirs {
		q, _ := parsePattern(other.pattern, true) // it has been checked
		switch {
		case other.pattern == r.Pattern && other.method == r.Method:
			return errors.New("there is another route with this method and pattern")
		case other.pattern != r.Pattern && p.overlaps(&q) && !p.narrower(&q) && !q.narrower(&p):
			return fmt.Errorf("some paths match both this pattern and %s", other.pattern)
		}
	}
	return nil
}

// checkAgainstOwn refuses a pattern that matches paths of Parlor's own routes, unless it is wider than
// their patterns.
func checkAgainstOwn(p pattern, own []route) error {
	for _, other := range own {
		q, err := parsePattern(other.pattern, false)
		if err != nil {
			return err
		}
		if p.overlaps(&q) && !q.narrower(&p) {
			return fmt.Errorf("the pattern matches paths of Parlor's own route %s", other.pattern)
		}
	}
	return nil
}
