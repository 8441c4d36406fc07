package main

import (
	"bytes"
	"context"
	"embed"
	"encoding/json"
	"io/fs"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/cmd/serve"
	"github.com/parlor-sse/parlor/httpfront"
	"github.com/parlor-sse/parlor/persistence"
)

// routes returns the program's own routes.
func routes(n *serve.Node) ([]httpfront.Route, error) {
	pages, err := pageRoutes()
	if err != nil {
		return nil, err
	}
	return append(pages, httpfront.Route{
		Method: http.MethodGet, Pattern: "/sse/{id}", About: "Random numbers, the same for all clients with this id",
		Handler: httpfront.EventStream(opener{n.Rooms(), n.Logger()}.open),
	}), nil
}

// opener opens streams.
type opener struct {
	rooms *actors.System
	log   *slog.Logger
}

// sendIDTimeout is the maximum time for sending the id to the room.
const sendIDTimeout = 5 * time.Second

func (o opener) open(r *httpfront.Request) (actors.SubscribeRequest, error) {
	id := r.Path("id")
	if strings.TrimSpace(id) == "" || len(id) > maxID {
		return actors.SubscribeRequest{}, httpfront.Status(http.StatusBadRequest,
			"application/json; charset=utf-8", []byte(`{"error":"Invalid stream ID"}`))
	}
	ctx, cancel := context.WithTimeout(context.Background(), sendIDTimeout)
	defer cancel()
	if err := sendID(ctx, o.rooms, id); err != nil {
		return actors.SubscribeRequest{}, err
	}
	o.log.Info("client connected", "stream", id)
	return actors.SubscribeRequest{
		Rooms:    []persistence.RoomKey{roomOf(id)},
		Framing:  actors.Plain,
		Greeting: greeting(id, time.Now()),
		Live:     true, // numbers are not stored
	}, nil
}

//go:embed page
var files embed.FS

// pageRoutes returns the routes of the web pages and their files.
func pageRoutes() ([]httpfront.Route, error) {
	folder, err := fs.Sub(files, "page")
	if err != nil {
		return nil, err
	}
	routes, err := httpfront.Pages(folder)
	if err != nil {
		return nil, err
	}
	for i, r := range routes {
		switch r.Pattern {
		case "/":
			r.Pattern, r.About = "/index.html", "A page with one client"
			routes = append(routes, r)
		case "/test-multi-client.html":
			routes[i].About = "A page with several clients"
		}
	}
	return routes, nil
}

// greeting returns the first event of a stream. The spaces in its JSON are intentional, because
// some clients compare it as text.
func greeting(id string, now time.Time) []byte {
	data := append([]byte(`{"type": "connected", "streamId": `), quote(id)...)
	data = append(data, `, "timestamp": "`+actors.Timestamp(now)+`"}`...)
	return sse.AppendEvent(nil, sse.Event{Data: data})
}

// quote returns text as a JSON string, escaped like in JavaScript.
func quote(text string) []byte {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(text) // can't fail
	return bytes.TrimSuffix(b.Bytes(), []byte{'\n'})
}
