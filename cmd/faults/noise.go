package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// How much traffic each node gets. All of it ends after noiseDuration.
const (
	noiseDuration = 15 * time.Second
	datagrams     = 1000 // per second, to the gossip port
	idle          = 100  // connections to each port that send nothing
	connectors    = 2    // goroutines for each port that connect repeatedly
	connectPause  = 20 * time.Millisecond
	maxNoise      = 4 << 10 // limit for the random part of the length, in bytes
)

// sendNoise sends invalid traffic to the ports between the nodes of the run. All of them must keep running.
func (r *run) sendNoise(ctx context.Context) (effect, error) {
	ctx, cancel := context.WithTimeout(ctx, noiseDuration)
	defer cancel()
	var work sync.WaitGroup
	start := func(send func(context.Context, string, *rand.Rand), address string) {
		rng := rand.New(rand.NewPCG(r.seed, r.rand.Uint64()))
		work.Go(func() { send(ctx, address, rng) })
	}
	for host, n := range r.nodes {
		start(sendDatagrams, n.Cluster)
		for _, port := range clusterPorts {
			work.Go(func() { holdConnections(ctx, r.address(host, port)) })
			for range connectors {
				start(connectRepeatedly, r.address(host, port))
			}
		}
	}
	work.Wait()
	for _, n := range r.nodes {
		if !n.Running() {
			r.recorder.Fail("%s has ended after invalid traffic", n.Name)
		}
	}
	return effect{note: fmt.Sprintf("%d datagrams/s, %d idle connections a port", datagrams, idle)}, nil
}

// holdConnections opens connections and sends nothing on them.
func holdConnections(ctx context.Context, address string) {
	for range idle {
		if conn, err := dial(ctx, address); err == nil {
			defer conn.Close()
		}
	}
	<-ctx.Done()
}

// connectRepeatedly connects repeatedly, and sends random bytes or the beginning of TLS.
func connectRepeatedly(ctx context.Context, address string, rng *rand.Rand) {
	for nodes.Pause(ctx, connectPause) == nil {
		if conn, err := dial(ctx, address); err == nil {
			_ = conn.SetDeadline(time.Now().Add(time.Second))
			if rng.IntN(3) == 0 {
				// The certificate need not be verified, because only random bytes follow.
				_ = tls.Client(conn, &tls.Config{InsecureSkipVerify: true}).HandshakeContext(ctx)
			}
			_, _ = conn.Write(noise(rng))
			_ = conn.Close()
		}
	}
}

// sendDatagrams sends datagrams with random bytes.
func sendDatagrams(ctx context.Context, address string, rng *rand.Rand) {
	conn, err := (&net.Dialer{}).DialContext(ctx, "udp", address)
	if err != nil {
		return
	}
	defer conn.Close()
	for tick := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-tick {
		for range datagrams / 100 {
			_, _ = conn.Write(noise(rng)[:1+rng.IntN(1200)])
		}
	}
}

func dial(ctx context.Context, address string) (net.Conn, error) {
	return (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", address)
}

// noise returns random bytes. The first one is often a byte with a meaning, such as the start of
// TLS, of HTTP/2, or a small number.
func noise(rng *rand.Rand) []byte {
	b := make([]byte, 1200+rng.IntN(maxNoise))
	for i := range b {
		b[i] = byte(rng.Uint32())
	}
	if first := []byte{0, 1, 2, 3, 22, 'P', 'R', 255}; rng.IntN(2) == 0 {
		b[0] = first[rng.IntN(len(first))]
	}
	return b
}
