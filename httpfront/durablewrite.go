package httpfront

import (
	"bytes"
	"io"
	"net"
	"slices"
	"time"
)

// writeStep is how much of an answer has to be written within Config.WriteTimeout. So a slow reader gets
// an answer of any size, and one that stalls is still disconnected.
const writeStep = 32 << 10

// steadyConn is a connection whose deadline is renewed by progress.
type steadyConn struct {
	net.Conn
	timeout time.Duration
}

// Write implements io.Writer.
func (c steadyConn) Write(data []byte) (int, error) { return c.writeTo(c.Conn, data) }

// writeTo writes to w, which leads to the connection.
func (c steadyConn) writeTo(w io.Writer, data []byte) (written int, err error) {
	for step := range slices.Chunk(data, writeStep) {
		if err := c.SetWriteDeadline(time.Now().Add(c.timeout)); err != nil {
			return written, err
		}
		n, err := w.Write(step)
		if written += n; err != nil {
			return written, err
		}
	}
	return written, nil
}

// steadyBody is the body of an answer that is written to a steadyConn.
type steadyBody struct {
	*bytes.Reader
	data []byte
	conn steadyConn
}

// WriteTo implements io.WriterTo, which fasthttp prefers to Read.
func (b steadyBody) WriteTo(w io.Writer) (int64, error) {
	n, err := b.conn.writeTo(w, b.data)
	return int64(n), err
}

// answerData answers with data that must not change afterwards.
func (d *durableAPI) answerData(rq *request, data []byte) {
	if len(data) <= writeStep {
		rq.ctx.Response.SetBodyRaw(data)
		return
	}
	rq.ctx.Response.SetBodyStream(steadyBody{bytes.NewReader(data), data, steadyConn{rq.ctx.Conn(), d.streams.cfg.WriteTimeout}}, len(data))
}
