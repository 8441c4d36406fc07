package durabletest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// client sends each request to another node than the last one.
type client struct {
	nodes []*nodetest.Node
	turn  int
}

func newClient(nodes ...*nodetest.Node) *client { return &client{nodes: nodes} }

func (c *client) next() *nodes.Client {
	c.turn++
	return &c.nodes[c.turn%len(c.nodes)].Client
}

// retryPause is the time between two attempts of a request.
const retryPause = 50 * time.Millisecond

// ask repeats a request until it is answered. An answer of 500 or more says that a node could not
// handle it.
func (c *client) ask(ctx context.Context, send func(context.Context, *nodes.Client) (nodes.Answer, error)) (nodes.Answer, error) {
	for {
		attempt, cancel := context.WithTimeout(ctx, wait.Timeout)
		a, err := send(attempt, c.next())
		cancel()
		if err == nil && a.Status < http.StatusInternalServerError {
			return a, nil
		}
		if nodes.Pause(ctx, retryPause) != nil {
			return a, fmt.Errorf("no answer: %v, %w", a, err)
		}
	}
}

// create creates a stream of JSON messages.
func (c *client) create(ctx context.Context, path string) error {
	a, err := c.ask(ctx, func(ctx context.Context, n *nodes.Client) (nodes.Answer, error) {
		return n.CreateDurable(ctx, path, "application/json")
	})
	if err == nil && a.Status/100 != 2 {
		err = errors.New(a.String())
	}
	if err != nil {
		return fmt.Errorf("create %s: %w", path, err)
	}
	return nil
}

// read reads the messages of a stream from its beginning until it is closed.
func read[T any](ctx context.Context, c *client, path string, mode nodes.ReadMode) ([]T, error) {
	var data bytes.Buffer // one array after the other
	for offset, closed := durable.Start, false; !closed; {
		err := c.next().ReadDurable(ctx, path, offset, mode, func(p nodes.Piece) error {
			data.Write(p.Data)
			offset, closed = p.Next, p.Closed
			return nil
		})
		var refused *nodes.Refusal
		if errors.As(err, &refused) && refused.Status < http.StatusInternalServerError {
			return nil, fmt.Errorf("read %s: %w", path, err)
		}
		if (err != nil || mode == nodes.CatchUp) && !closed && nodes.Pause(ctx, retryPause) != nil {
			return nil, fmt.Errorf("read %s: %w, %w", path, ctx.Err(), err)
		}
	}
	var all []T
	for d := json.NewDecoder(&data); ; {
		var some []T
		if err := d.Decode(&some); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, fmt.Errorf("read %s: %w", path, err)
		}
		all = append(all, some...)
	}
}
