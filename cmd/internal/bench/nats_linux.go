package bench

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// natsConfig makes a server call fsync before it acknowledges a message, as Parlor does.
const natsConfig = `server_name: %s, listen: %q
jetstream { store_dir: %q, sync_interval: always }
cluster { name: bench, listen: %q, routes: [ %s ] }
`

// findNATS returns a cluster of three NATS servers with JetStream. All rooms are subjects of one
// stream, and each server stores it on disk.
func findNATS() (Peer, error) {
	program, err := exec.LookPath("nats-server")
	if err != nil {
		return Peer{}, errors.New("NATS is left out: it needs nats-server, which make bench-peers installs")
	}
	return Peer{Name: "nats", Start: func(ctx context.Context, dir string) (s *Server, err error) {
		var all processes
		defer func() {
			if err != nil {
				all.kill()
			}
		}()
		var clients, routes, publish []string
		for range clusterNodes {
			client, err1 := freeAddress("127.0.0.1")
			route, err2 := freeAddress("127.0.0.1")
			if err := errors.Join(err1, err2); err != nil {
				return nil, err
			}
			clients, routes, publish = append(clients, client), append(routes, route), append(publish, natsScheme+client+"/bench.{room}")
		}
		for i := range clusterNodes {
			data := filepath.Join(dir, fmt.Sprintf("n%d", i+1))
			config := fmt.Sprintf(natsConfig, filepath.Base(data), clients[i], data, routes[i], natsScheme+strings.Join(routes, ", "+natsScheme))
			if err := os.WriteFile(data+".conf", []byte(config), 0o600); err != nil {
				return nil, err
			}
			p, err := nodes.Start(nodes.Command(context.Background(), program, "-c", data+".conf"))
			if err != nil {
				return nil, err
			}
			all = append(all, p)
		}
		ctx, cancel := context.WithTimeout(ctx, startTime)
		defer cancel()
		stream := fmt.Sprintf(`{"name":"bench","subjects":["bench.>"],"storage":"file","num_replicas":%d}`, clusterNodes)
		return all.server(publish), all[0].Eventually(ctx, "makes a stream", func() error {
			// The servers do not answer this request while they have no leader.
			c := natsClient{connection: connection{timeout: time.Second}}
			defer c.close()
			return c.send(natsScheme+clients[0]+"/$JS.API.STREAM.CREATE.bench", []byte(stream))
		})
	}}, nil
}

// natsScheme is the start of the URL of a subject: nats://HOST:PORT/SUBJECT.
const natsScheme = "nats://"

// natsClient publishes to JetStream. It implements only a small part of the NATS protocol. Each
// message names the inbox of the client, where the answer arrives.
type natsClient struct {
	connection
	inbox   string
	request []byte
}

func (c *natsClient) send(url string, message []byte) error {
	host, subject, _ := strings.Cut(strings.TrimPrefix(url, natsScheme), "/")
	fresh, err := c.reach(host)
	if err != nil {
		return err
	}
	c.request = c.request[:0]
	if fresh {
		c.inbox = "_INBOX." + rand.Text()
		c.request = fmt.Appendf(c.request, "CONNECT {\"verbose\":false}\r\nSUB %s 1\r\n", c.inbox)
	}
	c.request = fmt.Appendf(c.request, "PUB %s %s %d\r\n%s\r\n", subject, c.inbox, len(message), message)
	if _, err := c.conn.Write(c.request); err != nil {
		return err
	}
	body, err := c.answer()
	if err != nil {
		return err
	}
	var answer struct {
		Error *struct{ Code int }
	}
	if err := json.Unmarshal(body, &answer); err != nil {
		return fmt.Errorf("answer %q: %w", body, err)
	}
	if answer.Error != nil {
		return &nodes.Refusal{Status: answer.Error.Code, Text: string(body)}
	}
	return nil
}

// answer reads until a message arrives, and returns it.
func (c *natsClient) answer() ([]byte, error) {
	for {
		line, err := c.in.ReadSlice('\n')
		if err != nil {
			return nil, err
		}
		switch fields := bytes.Fields(line); string(fields[0]) {
		case "MSG": // the last field is the size
			size, _ := strconv.Atoi(string(fields[len(fields)-1]))
			body := make([]byte, size+len("\r\n"))
			_, err := io.ReadFull(c.in, body)
			return body, err
		case "PING":
			if _, err := io.WriteString(c.conn, "PONG\r\n"); err != nil {
				return nil, err
			}
		case "-ERR":
			return nil, fmt.Errorf("NATS says %s", line)
		}
	}
}
