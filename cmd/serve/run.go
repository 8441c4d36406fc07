package serve

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"
)

// stopGrace is how long requests in progress may take after the streams were closed.
// Program.Started has the same time before that.
const stopGrace = 10 * time.Second

// run serves until ctx ends, and then stops.
func (n *Node) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer n.tasks.Wait()
	defer cancel()
	servers, ended := n.startServers()
	n.tasks.Go(func() { freeMemory(ctx) })
	guarded, stopGuard := context.WithCancel(context.Background()) // requests still come while the node stops
	defer stopGuard()
	n.tasks.Go(func() { n.memory.guard.Run(guarded) })
	n.tasks.Go(func() { n.maintain(ctx) })
	watched := make(chan struct{})
	go func() {
		n.watchHealth(ctx)
		close(watched)
	}()
	n.announce()
	own := n.startWork(ctx)
	select {
	case err := <-ended:
		cancel()
		return n.stopAtOnce(own, servers, errors.Join(errors.New("a server ended by itself"), err))
	case err := <-n.clusterFailed():
		cancel()
		return n.stopAtOnce(own, servers, err)
	case <-own.failed:
		n.log.Error("the program's function Started failed; stopping", "err", own.err)
		cancel()
	case <-ctx.Done():
	}
	<-watched // watchHealth must not change the readiness any more
	ownErr := n.stop(own)
	return errors.Join(servers.Wait(), ownErr)
}

// startServers starts the servers. The channel yields the error with which each of them ends.
func (n *Node) startServers() (*errgroup.Group, <-chan error) {
	servers := new(errgroup.Group)
	ended := make(chan error, len(n.public)+len(n.admin))
	start := func(serve func() error) {
		servers.Go(func() error {
			err := serve()
			ended <- err
			return err
		})
	}
	for _, ln := range n.public {
		if n.cfg.certificate != nil {
			start(func() error { return n.server.ServeTLS(ln, n.cfg.certificate.config()) })
		} else {
			start(func() error { return n.server.Serve(ln) })
		}
	}
	for _, ln := range n.admin {
		start(func() error { return n.adminSrv.Serve(ln) })
	}
	return servers, ended
}

// stop takes the node out of service, and returns the error of Program.Started. Each step has its
// own timeout, because the context of run has ended.
func (n *Node) stop(own *work) error {
	n.log.Info("draining", "streams", n.rooms.Stats().Streams, "over", n.cfg.drain)
	// First, load balancers stop sending clients here.
	n.server.SetReady(false)
	// Then other nodes take the rooms. Streams and publishers at this node continue to work.
	n.handOver()
	// Then the streams are closed one after the other, while publishing still works. Their
	// clients connect to other nodes and miss nothing.
	n.rooms.Drain(context.Background(), drainTime(n.rooms.Stats().Streams, n.cfg.drain))
	// Program.Started may still use the rooms until it returns.
	err := n.await(own)
	// Requests in progress need the rooms too.
	ctx, cancel := context.WithTimeout(context.Background(), stopGrace)
	defer cancel()
	if err := n.server.Shutdown(ctx); err != nil {
		n.log.Warn("requests interrupted", "err", err)
	}
	n.rooms.Close()
	// The admin address is closed last, so that the metrics show how the node stops.
	if n.adminSrv != nil {
		_ = n.adminSrv.Shutdown(ctx)
	}
	n.log.Info("stopped")
	return err
}

// stopAtOnce stops everything without draining, because the node can't work any more. It returns
// the reason.
func (n *Node) stopAtOnce(own *work, servers *errgroup.Group, reason error) error {
	now, cancel := context.WithCancel(context.Background())
	cancel()
	_ = n.server.Shutdown(now)
	if n.adminSrv != nil {
		_ = n.adminSrv.Shutdown(now)
	}
	_ = servers.Wait() // their errors are in reason already
	return errors.Join(reason, n.await(own))
}

// drainPace is how many streams a second are closed if there are only a few. The full time of
// --drain is needed only for many.
const drainPace = 1000

// drainTime returns the time in which so many streams are closed.
func drainTime(streams int, most time.Duration) time.Duration {
	return min(most, time.Duration(streams)*time.Second/drainPace)
}

// announce logs the addresses of the node.
func (n *Node) announce() {
	url, admin := n.scheme()+n.Addr().String(), ""
	if n.adminSrv != nil {
		admin = n.admin[0].Addr().String()
	}
	about := []any{"url", url, "admin", admin, "data", n.cfg.data, "durability", n.cfg.durability}
	if n.cfg.cluster == "" { // in a cluster, every line has the node's name
		about = append(about, "node", n.cfg.node)
	}
	n.log.Info("serving", about...)
	if len(n.cfg.hosts) == 0 { // otherwise the URL would need one of these names
		n.log.Info("open " + n.console() + " in a browser to see and send messages")
	}
	if n.ready != nil {
		fmt.Fprintf(n.ready, "listen=%s admin=%s\n", n.Addr(), admin)
		_ = n.ready.Close()
	}
}

// console returns the URL of the console for a browser on this machine.
func (n *Node) console() string {
	addr := n.Addr().(*net.TCPAddr)
	host := addr.IP.String()
	if addr.IP.IsUnspecified() {
		host = "127.0.0.1"
	}
	return n.scheme() + net.JoinHostPort(host, strconv.Itoa(addr.Port)) + "/"
}

// scheme returns the beginning of the node's URLs.
func (n *Node) scheme() string {
	if n.cfg.certificate != nil {
		return "https://"
	}
	return "http://"
}

// work is the running function Program.Started.
type work struct {
	failed chan struct{} // closed when it has ended with an error
	ended  chan struct{} // closed when it has ended
	err    error         // its error; read it only after one of the channels was closed
}

// startWork calls Program.Started in a goroutine.
func (n *Node) startWork(ctx context.Context) *work {
	w := &work{failed: make(chan struct{}), ended: make(chan struct{})}
	if n.program.Started == nil {
		close(w.ended)
		return w
	}
	go func() {
		defer close(w.ended)
		err := n.program.Started(ctx, n)
		if ctx.Err() != nil && (errors.Is(err, ctx.Err()) || errors.Is(err, context.Cause(ctx))) {
			return // it has ended because of ctx
		}
		if w.err = err; err != nil {
			close(w.failed)
		}
	}()
	return w
}

// await waits until Program.Started has returned, but at most for stopGrace, and returns its error.
func (n *Node) await(w *work) error {
	select {
	case <-w.ended:
		return w.err
	case <-time.After(stopGrace):
		n.log.Warn("the program's function Started has not returned; stopping without it", "after", stopGrace)
		return nil
	}
}
