package actors_test

import (
	"bufio"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/fanout"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// TestFeed lets one of two streams not read. It is closed as slow. The other one gets everything, also
// what was appended just before the end.
func TestFeed(t *testing.T) {
	t.Parallel()
	b := open(t, memory(t, 10), nil)
	feed := b.NewFeed()
	attach := func() (client net.Conn, closed chan struct{}) {
		t.Helper()
		place, err := feed.Next()
		if err != nil {
			t.Fatal(err)
		}
		if client, err = net.Dial("tcp", b.listener.Addr().String()); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { client.Close() })
		server, err := b.listener.Accept()
		if err != nil {
			t.Fatal(err)
		}
		closed = make(chan struct{})
		feed.Attach(place, actors.FeedStream{Conn: server, First: []byte("first\n"), Closed: func() { close(closed) }})
		return client, closed
	}
	_, slow := attach()
	reader, ended := attach()
	lines := bufio.NewReader(reader)
	_ = reader.SetReadDeadline(time.Now().Add(wait.Timeout))
	expect := func(want string) {
		t.Helper()
		if got, err := lines.ReadString('\n'); got != want {
			t.Fatalf("read %.20q, want %.20q: %v", got, want, err)
		}
	}
	expect("first\n")
	event := strings.Repeat("x", 200_000) + "\n"
	for cut := false; !cut; {
		feed.Append([]byte(event))
		expect(event)
		select {
		case <-slow:
			cut = true
		default:
		}
	}
	if n := b.Closed(fanout.ReasonSlow); n != 1 {
		t.Errorf("%d streams were closed as slow, want 1", n)
	}
	feed.Append([]byte("last\n"))
	feed.Close(true)
	expect("last\n")
	if rest, err := io.ReadAll(lines); len(rest) > 0 || err != nil {
		t.Errorf("after the end: %q, %v", rest, err)
	}
	<-ended
}
