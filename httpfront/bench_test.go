package httpfront

import (
	"context"
	"net"
	"testing"

	"github.com/valyala/fasthttp"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/persistence"
)

// stubRooms answers and does nothing else.
type (
	anyRooms  = Rooms
	stubRooms struct{ anyRooms }
)

func (stubRooms) HasKind(string) bool   { return true }
func (stubRooms) Reachable(string) bool { return true }

func (stubRooms) Publish(_ context.Context, p actors.Publication) (actors.Receipt, error) {
	return actors.Receipt{ID: persistence.Position{Epoch: 7, Seq: 42}, Data: p.Body, Durability: "fsync", Copies: 1, Of: 1}, nil
}

func (stubRooms) Subscribe(_ context.Context, r actors.SubscribeRequest) (Stream, error) {
	r.Closed()
	return stubStream{}, nil
}

type stubStream struct{}

func (stubStream) Attach(net.Conn, []byte) {}
func (stubStream) Cancel()                 {}

// newStubServer returns a server with all kinds of rooms.
func newStubServer(t testing.TB) *Server {
	t.Helper()
	srv, err := New(Default(), stubRooms{})
	if err != nil {
		t.Fatal(err)
	}
	return srv
}

// BenchmarkServe measures a request from fasthttp to the rooms.
func BenchmarkServe(b *testing.B) {
	srv := newStubServer(b)
	for name, request := range map[string]func(*fasthttp.Request){
		"connect": func(r *fasthttp.Request) {
			r.SetRequestURI("/connect?room=my-room&client=me")
			r.Header.Set("Accept", "text/event-stream")
		},
		"broadcast": func(r *fasthttp.Request) {
			r.SetRequestURI("/broadcast?room=my-room&event=tick")
			r.Header.SetMethod("POST")
			r.Header.SetContentType("application/json")
			r.SetBodyString(`{"message":"Hello World","data":{"a":[1,2,3]},"text":"some more of it"}`)
		},
	} {
		b.Run(name, func(b *testing.B) {
			var ctx fasthttp.RequestCtx
			var req fasthttp.Request
			request(&req)
			req.SetHost("localhost")
			ctx.Init(&req, &net.TCPAddr{IP: net.IPv4(203, 0, 113, 1), Port: 1}, nil)
			b.ReportAllocs()
			for b.Loop() {
				ctx.Response.Reset()
				srv.serve(&ctx)
				if ctx.Response.StatusCode() != 200 {
					b.Fatalf("%d %s", ctx.Response.StatusCode(), ctx.Response.Body())
				}
			}
		})
	}
}
