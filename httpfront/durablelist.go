package httpfront

import (
	"fmt"
	"slices"

	"github.com/valyala/fasthttp"

	"github.com/parlor-sse/parlor/actors/durable"
)

// listRoutes returns the route for the list of streams, which is not part of the protocol. If the program
// has a route of its own at this path, that one stays.
func (d *durableAPI) listRoutes() []route {
	list := route{
		method: fasthttp.MethodGet, pattern: "/streams", handle: d.listStreams, query: streamListParams, needs: Everything,
		about: "Paths of the Durable Streams", answers: typeJSON,
	}
	if slices.ContainsFunc(d.server.cfg.Routes, func(r Route) bool { return r.Pattern == list.pattern }) {
		return nil
	}
	return []route{list}
}

var errLongPath = refusal{
	status: 400, code: "invalid_parameter", message: fmt.Sprintf("The parameters prefix and after have at most %d bytes each.", durable.MaxPath),
}

// listStreams answers with a page of the streams of the cluster. The client has to be allowed to read all
// streams, and not only to list rooms.
func (d *durableAPI) listStreams(rq *request) error {
	if _, err := d.server.authorizeDurable(rq, accessSubscribe, "\x00"); err != nil { // which only the pattern * matches
		return err
	}
	limit, err := rq.query.number("limit", pageMax, pageDefault)
	if err != nil {
		return err
	}
	prefix, err := rq.query.one("prefix")
	if err != nil {
		return err
	}
	after, err := rq.query.one("after")
	if err != nil {
		return err
	}
	if len(prefix) > durable.MaxPath || len(after) > durable.MaxPath {
		return errLongPath
	}
	paths, next, err := d.subscriptions().List(d.server.ctx, prefix, after, max(1, limit))
	if err != nil {
		return err
	}
	type stream struct {
		Path string `json:"path"`
	}
	streams := make([]stream, len(paths))
	for i, path := range paths {
		streams[i].Path = path
	}
	return rq.answer(struct {
		Streams []stream `json:"streams"`
		Next    string   `json:"next"`
	}{streams, next})
}
