package bench

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// startTimeout is the timeout for starting a server.
const startTimeout = 2 * time.Minute

// clusterNodes is the number of nodes in a cluster.
const clusterNodes = 3

// Paths of Parlor for streams, messages and durable streams.
const (
	streamsPath = "/connect?replay=0&room={room}"
	publishPath = "/broadcast?room={room}"
	durablePath = "/v1/stream/{room}"
)

// useTarget returns the server of --target.
func (r *run) useTarget(context.Context, string) (*Server, error) {
	s := &Server{Streams: r.target + streamsPath, Publish: []string{r.target + publishPath}, Admin: r.targetAdmin, Token: r.token, Stop: func() {}}
	if r.targetPID > 0 {
		s.Pids = func() ([]int, error) { return []int{r.targetPID}, nil }
	}
	return s, nil
}

// newNode returns a node of Parlor that is not started yet.
func (r *run) newNode(data string, flags ...string) *nodes.Node {
	return &nodes.Node{
		Client: nodes.Client{HTTP: http.DefaultClient}, Program: r.program.Parlor, Data: data,
		Flags: slices.Concat([]string{"serve", "--log-level", "warn"}, flags, r.serverArgs),
	}
}

// serverOf returns running nodes as one Server.
func serverOf(stop func(), all ...*nodes.Node) *Server {
	s := &Server{Streams: all[0].URL + streamsPath, Admin: "http://" + all[0].Admin, Stop: stop}
	var processes []*nodes.Process
	for _, n := range all {
		s.Publish, s.Nodes = append(s.Publish, n.URL+publishPath), append(s.Nodes, "http://"+n.Admin)
		processes = append(processes, n.Process())
	}
	s.Pids = pidsOf(processes...)
	return s
}

// startParlor starts a single node.
func (r *run) startParlor(ctx context.Context, dir string) (*Server, error) {
	// All streams come from a few addresses, and the server should not wait for them when it stops.
	n := r.newNode(filepath.Join(dir, "data"), "--streams-per-ip", "1000000", "--drain", "0s")
	if err := n.Start(ctx); err != nil {
		return nil, err
	}
	return serverOf(func() { stop(n.Process()) }, n), nil
}

// startCluster starts a cluster. It accepts a message when it is on the disks of a majority.
func (r *run) startCluster(ctx context.Context, dir string) (*Server, error) {
	all := make([]*nodes.Node, clusterNodes)
	for i := range all {
		// A node also uses the next two ports. They are free, because each node has its own IP address.
		address, err := freeAddress(fmt.Sprintf("127.0.1.%d", i+1))
		if err != nil {
			return nil, err
		}
		name := fmt.Sprintf("n%d", i+1)
		all[i] = r.newNode(filepath.Join(dir, name))
		all[i].Name, all[i].Cluster = name, address
	}
	nodes.Join(all...)
	if err := nodes.StartAll(ctx, all...); err != nil {
		nodes.KillAll(all...)
		return nil, err
	}
	return serverOf(func() { nodes.KillAll(all...) }, all...), nil
}

// withDurableStreams returns a Parlor server whose durable streams are measured instead of its rooms.
func withDurableStreams(parlor Peer) Peer {
	return Peer{Name: parlor.Name, Start: func(ctx context.Context, dir string) (*Server, error) {
		s, err := parlor.Start(ctx, dir)
		if err == nil {
			s.useDurableStreams(strings.TrimSuffix(s.Streams, streamsPath))
		}
		return s, err
	}}
}

func (s *Server) useDurableStreams(url string) {
	s.Streams, s.Publish = url+durablePath+"?offset=now&live=sse", []string{url + durablePath}
	s.Unordered, s.Durable = true, true
}

// createRoom creates a durable stream. Other rooms need not be created.
func (s *Server) createRoom(ctx context.Context, room string) (err error) {
	if s.Durable {
		_, err = fetch(ctx, answerTimeout, http.MethodPut, perRoom(s.Publish[0], room), s.Token)
	}
	return err
}

// fetch sends a request without a body, and reads the answer. A status other than 2xx is an error.
func fetch(ctx context.Context, timeout time.Duration, method, url, token string) (nodes.Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	header := make(http.Header)
	if strings.Contains(url, perRoom(durablePath, "")) {
		header = http.Header{"Content-Type": {"application/json"}, "Accept-Encoding": {"identity"}}
	}
	client := nodes.Client{Token: token, HTTP: http.DefaultClient}
	a, err := client.Send(ctx, method, url, header, nil)
	if err == nil && a.Status/100 != 2 {
		err = fmt.Errorf("%s %s: %.200v", method, url, a)
	}
	return a, err
}

// pidsOf returns a function for Server.Pids.
func pidsOf(all ...*nodes.Process) func() ([]int, error) {
	return func() (pids []int, _ error) {
		for _, p := range all {
			pids = append(pids, p.Cmd.Process.Pid)
		}
		return pids, nil
	}
}

// stop asks processes to end, and kills those that do not.
func stop(all ...*nodes.Process) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	for _, p := range all {
		_ = p.End(ctx, os.Interrupt) // all results are known, so an error does not matter
		p.Kill()
	}
}

// freeAddress returns an address with a free port, for programs that can't choose a free port
// themselves and report it.
func freeAddress(host string) (string, error) {
	free, err := net.Listen("tcp", host+":0")
	if err != nil {
		return "", err
	}
	return free.Addr().String(), free.Close()
}
