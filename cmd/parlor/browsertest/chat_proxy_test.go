package browsertest

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// badProxy is an unreliable proxy between a page and a server.
type badProxy struct {
	good      http.Handler
	loseNext  atomic.Bool  // the next publish reaches the server, but its answer is lost
	refuse    atomic.Bool  // streams are answered with an error
	published atomic.Int32 // publishes that reached the server
	refused   atomic.Int32 // streams that were answered with an error
}

func (p *badProxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.Method == http.MethodPost && p.loseNext.CompareAndSwap(true, false):
		p.good.ServeHTTP(httptest.NewRecorder(), r)
		p.published.Add(1)
		panic(http.ErrAbortHandler) // cuts the connection
	case r.Method == http.MethodGet && p.refuse.Load():
		p.refused.Add(1)
		http.Error(w, "bad gateway", http.StatusBadGateway)
		return
	}
	p.good.ServeHTTP(w, r)
	if r.Method == http.MethodPost {
		p.published.Add(1)
	}
}

func TestChatThroughBadProxy(t *testing.T) {
	t.Parallel()
	b := newBrowser(t)
	s := startServer(t)
	target, err := url.Parse(s.URL(""))
	if err != nil {
		t.Fatal(err)
	}
	good := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }}
	proxy := &badProxy{good: good}
	front := httptest.NewServer(proxy)
	t.Cleanup(front.Close)
	t.Cleanup(front.CloseClientConnections) // streams do not end by themselves
	b.enter(startChat(t, front.URL), "lobby", "Ada")

	// A message whose answer is lost is sent again, and is still only one.
	proxy.loseNext.Store(true)
	b.say("once")
	wait.Until(t, "the message is sent twice", func() bool { return proxy.published.Load() == 2 })
	b.say("more")
	b.untilChat("Ada: once", "Ada: more")

	// An EventSource that gets an error does not reconnect. The page must reconnect by itself, and
	// continue with the next message.
	proxy.refuse.Store(true)
	front.CloseClientConnections()
	wait.Until(t, "the stream is refused", func() bool { return proxy.refused.Load() > 0 })
	s.Publish("lobby", `{"message":"missed","from":"Grace"}`)
	proxy.refuse.Store(false)
	b.untilChat("Ada: once", "Ada: more", "Grace: missed")
	b.wantNoErrors("502", "net::ERR_", "has been blocked by CORS policy")
}
