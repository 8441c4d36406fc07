package remoting_test

import (
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// TestRelay connects two nodes through a third one.
func TestRelay(t *testing.T) {
	for _, secure := range []bool{false, true} {
		name := map[bool]string{false: "plain", true: "tls"}[secure]
		t.Run(name, func(t *testing.T) {
			d, ca := newDirectory(), newAuthority(t)
			open := func(name string) *node {
				if secure {
					return d.open(t, name, ca.secure(d, name))
				}
				return d.open(t, name, d.settings())
			}
			a, b, c := open("a"), open("b"), open("c")
			a.reaches("c", "straight")
			a.remote.Relay(map[string]string{"c": "b"})
			receive(t, "the end of the stream that went straight", a.ended)
			a.reaches("c", "by way of b")
			if n := b.counted("messages_relayed_total", ""); n < 2 {
				t.Errorf("b passed on %d pieces of data, want some for each direction", n)
			}
			if len(b.got) != 0 {
				t.Errorf("b got %q", (<-b.got).Payload)
			}

			// Streams through b stay open when a and c do not reach each other.
			c.remote.Reset("a")
			before := b.counted("messages_relayed_total", "")
			a.reaches("c", "the same stream")
			if n := b.counted("messages_relayed_total", ""); n == before {
				t.Error("b did not relay it")
			}

			// Direct services do not use the relay.
			before = b.counted("messages_relayed_total", "")
			a.send("c", "direct", "hello")
			if m := receive(t, "a message on a direct stream", c.got); string(m.Payload) != "hello" {
				t.Errorf("got %q", m.Payload)
			}
			if n := b.counted("messages_relayed_total", ""); n != before {
				t.Error("b relayed it")
			}

			a.remote.Relay(nil)
			wait.Until(t, "straight again", func() bool {
				before := b.counted("messages_relayed_total", "")
				a.reaches("c", "straight again")
				return b.counted("messages_relayed_total", "") == before
			})
		})
	}
}
