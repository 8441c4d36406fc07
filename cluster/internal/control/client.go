package control

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"math"
	"net"
	"time"

	"github.com/parlor-sse/parlor/cluster/rawtcp"
)

// Call sends a request to the node at this host:port, and decodes the answer into out, unless out
// is nil. The node's name is empty if it is not known yet. If the node refuses the request, the
// error is a *Refusal.
func (p *Port) Call(ctx context.Context, node, address, kind string, in, out any) error {
	c, a, err := p.ask(ctx, node, address, kind, in)
	if err != nil {
		return fmt.Errorf("ask %s at %s: %w", kind, address, err)
	}
	c.Close()
	if a.Refusal != nil {
		return a.Refusal
	}
	if out == nil {
		return nil
	}
	if err := json.Unmarshal(a.Body, out); err != nil {
		return fmt.Errorf("ask %s at %s: decode answer: %w", kind, address, err)
	}
	return nil
}

// Hold opens a connection to the node and keeps it open. It calls held when the node has answered.
// It returns the reason when the connection breaks or ctx ends.
func (p *Port) Hold(ctx context.Context, node, address string, held func()) error {
	c, a, err := p.ask(ctx, node, address, typeHold, nil)
	if err != nil {
		return fmt.Errorf("hold %s: %w", address, err)
	}
	defer c.Close()
	if a.Refusal != nil {
		return a.Refusal
	}
	held()
	c.SetDeadline(time.Time{})
	stop := context.AfterFunc(ctx, func() { c.Close() })
	defer stop()
	_, err = c.Read(make([]byte, 1))
	return fmt.Errorf("hold %s: %w", address, err)
}

// ask opens a connection, sends a request and reads the answer.
func (p *Port) ask(ctx context.Context, node, address, kind string, in any) (net.Conn, answer, error) {
	var a answer
	q := request{Type: kind, From: p.cfg.Node}
	if in != nil {
		b, err := json.Marshal(in)
		if err != nil {
			return nil, a, fmt.Errorf("encode request: %w", err)
		}
		q.Body = b
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout+answerTimeout)
	defer cancel()
	c, err := p.dial(ctx, node, address, []byte{byteControl})
	if err != nil {
		return nil, a, err
	}
	deadline, _ := ctx.Deadline()
	c.SetDeadline(deadline)
	stop := context.AfterFunc(ctx, func() { c.Close() })
	err = writeFrame(c, q)
	if err == nil {
		err = readFrame(c, &a)
	}
	if err == nil && !stop() {
		err = ctx.Err()
	}
	if err != nil {
		stop()
		c.Close()
		return nil, a, err
	}
	return c, a, nil
}

// DialRaft opens a Raft connection to the node at this host:port. The server's id has at most 255
// bytes.
func (p *Port) DialRaft(node, server, address string, timeout time.Duration) (net.Conn, error) {
	if len(server) > math.MaxUint8 {
		return nil, fmt.Errorf("dial raft of %s: %w", node, ErrTooLarge)
	}
	ctx, cancel := context.WithTimeout(p.ctx, timeout)
	defer cancel()
	c, err := p.dial(ctx, node, address, appendName([]byte{byteRaft}, server))
	if err != nil {
		return nil, fmt.Errorf("dial raft of %s: %w", node, err)
	}
	return c, nil
}

// dial opens a connection and sends its first bytes. It stops when the port is closed.
func (p *Port) dial(ctx context.Context, node, address string, greeting []byte) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(p.ctx, cancel)()
	d := net.Dialer{Timeout: dialTimeout}
	c, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	c = rawtcp.Wrap(c)
	if p.cfg.TLS != nil {
		t := tls.Client(c, p.cfg.TLS.Client(node))
		if err := t.HandshakeContext(ctx); err != nil {
			c.Close()
			return nil, err
		}
		c = t
	}
	if deadline, ok := ctx.Deadline(); ok {
		c.SetWriteDeadline(deadline)
	}
	if _, err := c.Write(greeting); err != nil {
		c.Close()
		return nil, err
	}
	c.SetWriteDeadline(time.Time{})
	return c, nil
}
