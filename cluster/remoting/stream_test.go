package remoting_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"net"
	"strconv"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cluster/remoting"
)

func TestMessagesGoBothWaysInOrder(t *testing.T) {
	pairs(t, func(t *testing.T, a, b *node) {
		const messages = 20_000
		s := a.remote.To("b", "echo")
		for i := range messages {
			if !s.Send(remoting.Message{Number: uint64(i), Payload: []byte(strconv.Itoa(i))}) {
				t.Fatalf("message %d was not taken", i)
			}
		}
		for i := range messages {
			if m := receive(t, "an echo", a.got); m.Number != uint64(i) || string(m.Payload) != strconv.Itoa(i) {
				t.Fatalf("echo %d is number %d, %q", i, m.Number, m.Payload)
			}
		}
		wait.Until(t, "both nodes have empty queues", func() bool {
			return a.counted("queue_messages", "")+a.counted("queue_bytes", "")+b.counted("queue_messages", "")+b.counted("queue_bytes", "") == 0
		})
		if sent, got := a.counted("messages_sent_total", ""), b.counted("messages_received_total", ""); sent != messages || got != messages {
			t.Errorf("%d messages sent, %d received, want %d", sent, got, messages)
		}
	})
}

func TestLargeMessages(t *testing.T) {
	t.Parallel()
	pairs(t, func(t *testing.T, a, b *node) {
		large := bytes.Repeat([]byte("0123456789abcdef"), 100<<20/16) // more than may wait for a node
		if !a.remote.To("b", "inbox").Pass(remoting.Message{Payload: large}) {
			t.Fatal("a large message was not written")
		}
		if m := receive(t, "the large message", b.got); !bytes.Equal(m.Payload, large) {
			t.Fatalf("a message of %d bytes became one of %d", len(large), len(m.Payload))
		}
	})
}

func TestTooLargeMessageEndsTheStream(t *testing.T) {
	d := newDirectory()
	cfg := d.settings()
	cfg.MaxMessage = 1 << 20
	a, b := d.open(t, "a", cfg), d.open(t, "b", cfg)
	a.reaches("b", "hello")
	if a.send("b", "echo", string(make([]byte, 1<<20+1))) {
		t.Error("a message above the limit was accepted")
	}
	if a.counted("dropped_total", "size") != 1 {
		t.Error("it was not counted")
	}
	receive(t, "the end at the node that sent", a.ended)
	receive(t, "the end at the other node", b.ended)
	a.reaches("b", "small")
}

// TestQueuesAreBounded sends to a node that does not read.
func TestQueuesAreBounded(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*remoting.Config)
		size   int
	}{
		"messages": {func(c *remoting.Config) { c.MaxQueue = 100 }, 1 << 20},
		"bytes":    {func(c *remoting.Config) { c.MaxWaiting = 16 << 20 }, 1 << 20},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDirectory()
			cfg := d.settings()
			c.change(&cfg)
			a := d.open(t, "a", cfg)
			d.open(t, "b", d.settings())
			s, taken := a.remote.To("b", "slow"), 0
			for s.Send(remoting.Message{Payload: make([]byte, c.size)}) {
				if taken++; taken > 1000 {
					t.Fatal("the queue for a node that reads nothing has no limit")
				}
			}
			if a.counted("dropped_total", "queue") != 1 {
				t.Errorf("the message that was too much is not counted")
			}
			receive(t, "the end of the stream", a.ended)
			wait.Until(t, "an empty queue", func() bool { return a.counted("queue_bytes", "") == 0 })
			a.reaches("b", "another stream")
		})
	}
}

// TestNodeThatIsNotThere sends to an address without a listener.
func TestNodeThatIsNotThere(t *testing.T) {
	t.Parallel()
	d := newDirectory()
	a, b := d.open(t, "a", d.settings()), d.open(t, "b", d.settings())
	address := b.remote.Address()
	b.remote.Close()
	for range 3 {
		s := a.remote.To("b", "inbox")
		s.Send(remoting.Message{})
		if ended := receive(t, "word that the node was not reached", a.ended); ended != s {
			t.Fatal("another stream ended")
		}
	}
	if dials, lost := a.counted("dials_failed_total", ""), a.counted("dropped_total", "lost"); dials != 3 || lost != 3 {
		t.Errorf("%d attempts failed and %d messages were lost, want 3 and 3", dials, lost)
	}
	cfg := d.settings()
	cfg.Bind = address
	d.open(t, "b", cfg)
	a.reaches("b", "back again")
}

// TestBothNodesSeeTheEnd ends streams in all possible ways. Both receivers must get the end.
func TestBothNodesSeeTheEnd(t *testing.T) {
	pairs(t, func(t *testing.T, a, b *node) {
		for what, end := range map[string]func(){
			"by the node that opened it": func() { a.remote.To("b", "echo").End(errors.New("enough")) },
			"by the other node":          func() { b.remote.Reset("a") },
			"by a panic":                 func() { a.send("b", "echo", "panic") },
		} {
			a.reaches("b", what)
			end()
			if s := receive(t, "the end "+what+", at the node that opened it", a.ended); s.Node() != "b" || !s.Opened() {
				t.Errorf("%s: the stream that ended is another", what)
			}
			if s := receive(t, "the end "+what+", at the other node", b.ended); s.Node() != "a" || s.Opened() {
				t.Errorf("%s: the stream that ended at the other node is another", what)
			}
		}
		b.wantCount("refused_total", "panic", 1)
		a.reaches("b", "after all that")
		b.remote.Close()
		receive(t, "the end when the other node closes", a.ended)
		if len(a.ended) != 0 {
			t.Error("one stream ended twice")
		}
	})
}

// TestNewStreamReplacesOld opens a second stream before the other node has noticed the end of the
// first one. The receiver must get that end before the first message of the new stream.
func TestNewStreamReplacesOld(t *testing.T) {
	d := newDirectory()
	a, b := d.open(t, "a", d.settings()), d.open(t, "b", d.settings())
	address := a.remote.Address()
	mute := greetAs(t, b.remote.Address(), address, "inbox")
	defer mute.Close()
	if !a.send("b", "inbox", "hello") {
		t.Fatal("not sent")
	}
	receive(t, "the end of the old stream", b.ended)
	if m := receive(t, "the message on the new one", b.got); string(m.Payload) != "hello" {
		t.Errorf("got %q", m.Payload)
	}
}

func TestCloseIsFinal(t *testing.T) {
	pairs(t, func(t *testing.T, a, b *node) {
		stop, done := make(chan struct{}), make(chan struct{})
		go func() { // sends all the time
			defer close(done)
			for {
				select {
				case <-stop:
					return
				case <-b.got:
				default:
					a.send("b", "inbox", "hello")
				}
			}
		}()
		b.wantCount("messages_received_total", "", 100)
		a.remote.Close()
		a.remote.Close()
		if a.send("b", "inbox", "late") {
			t.Error("a closed node takes a message")
		}
		if a.remote.To("b", "inbox").Pass(remoting.Message{}) {
			t.Error("a closed node sends a message")
		}
		close(stop)
		<-done
	})
}

func TestPortThatIsTaken(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	cfg := newDirectory().settings()
	cfg.Bind = taken.Addr().String()
	if _, err := remoting.Open(cfg, nil); !errors.Is(err, remoting.ErrListen) {
		t.Errorf("%v, want ErrListen", err)
	}
}

// greetAs opens a stream with the greeting of a node at this address, and returns the connection.
func greetAs(t testing.TB, to, address, service string) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", to)
	if err != nil {
		t.Fatal(err)
	}
	if answer := exchange(t, conn, `{"version":3,"oldest":3,"address":"`+address+`","service":"`+service+`"}`); answer != `{"version":3}` {
		t.Fatalf("greeted with %s", answer)
	}
	return conn
}

// exchange sends a text and returns the answer, or "" if there is none.
func exchange(t testing.TB, conn net.Conn, text string) string {
	t.Helper()
	_ = conn.SetDeadline(time.Now().Add(timeout))
	if _, err := conn.Write(append(binary.LittleEndian.AppendUint32(nil, uint32(len(text))), text...)); err != nil {
		return ""
	}
	answer := make([]byte, 4096)
	n, err := conn.Read(answer)
	if err != nil || n < 4 {
		return ""
	}
	return string(answer[4:n])
}
