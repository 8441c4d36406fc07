package remoting

import (
	"context"
	"io"
	"maps"
	"net"
	"sync"
)

// relayService is the service that connects the client with a third node. If they use TLS, this
// node can't read their messages.
const relayService = "relay"

// Relay sets which nodes are reached through which other node. It replaces the previous map, from
// node to relay, and ends streams that need another route. Streams of Direct services never use a
// relay. Relay does not block.
func (r *Remote) Relay(relays map[string]string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if maps.Equal(r.relays, relays) {
		return
	}
	r.relays = maps.Clone(relays)
	for p, s := range r.opened {
		if s.via != r.viaLocked(p) {
			s.End(errRoute)
		}
	}
}

// viaLocked returns the relay for a stream, or "".
func (r *Remote) viaLocked(p streamKey) string {
	if r.services[p.service].Direct {
		return ""
	}
	return r.relays[p.node]
}

// relay connects another node with a third one until one of them closes its connection.
func (r *Remote) relay(from net.Conn, to string) {
	there, err := r.dial(r.ctx, to)
	if err != nil {
		r.log.Debug("could not reach a node for another one", "peer", to, "err", err)
		return
	}
	defer there.Close()
	defer context.AfterFunc(r.ctx, func() {
		_ = from.Close()
		_ = there.Close()
	})()
	var both sync.WaitGroup
	both.Go(func() { r.forward(from, there) })
	r.forward(there, from)
	both.Wait()
}

// forward copies data from one node to another, and then closes both connections.
func (r *Remote) forward(from, to net.Conn) {
	defer from.Close()
	defer to.Close()
	buffer := make([]byte, bufferBytes)
	for {
		n, err := from.Read(buffer)
		if n > 0 {
			r.metrics.relayed.Inc()
			if _, err := to.Write(buffer[:n]); err != nil {
				return
			}
		}
		if err != nil {
			if err != io.EOF {
				r.log.Debug("connection between two other nodes ended", "err", err)
			}
			return
		}
	}
}
