package nodes

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/actors"
)

// Join adds the flags with which nodes form one cluster: the addresses of all of them.
func Join(nodes ...*Node) {
	var addresses []string
	for _, n := range nodes {
		addresses = append(addresses, n.Cluster)
	}
	for _, n := range nodes {
		n.Flags = append(slices.Clone(n.Flags), "--join", strings.Join(addresses, ","), "--expect", strconv.Itoa(len(nodes)))
	}
}

// All calls do for all values at the same time, and joins the errors.
func All[T any](all []T, do func(T) error) error {
	errs := make([]error, len(all))
	var work sync.WaitGroup
	for i, one := range all {
		work.Go(func() { errs[i] = do(one) })
	}
	work.Wait()
	return errors.Join(errs...)
}

// startTimeout is how long a node may take to become ready.
const startTimeout = time.Minute

// StartAll starts nodes, all at the same time, and waits until they are ready.
func StartAll(ctx context.Context, all ...*Node) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	return All(all, func(n *Node) error { return n.Restart(ctx) })
}

// KillAll kills nodes, all at the same time, as a power failure would.
func KillAll(all ...*Node) {
	_ = All(all, func(n *Node) error { n.Kill(); return nil })
}

// CheckStable returns nil if nodes form one cluster and have handed over all rooms. Otherwise the error
// says what is missing. The rings are the answers of the nodes, by node name. The cluster must have
// exactly these nodes as members.
func CheckStable(rings map[string]actors.RingInfo) error {
	var first string
	for name, ring := range rings {
		if first == "" {
			first = name
		}
		switch {
		case ring.Version != rings[first].Version:
			return fmt.Errorf("%s is at ring %d, and %s at ring %d", name, ring.Version, first, rings[first].Version)
		case len(ring.Members) != len(rings):
			return fmt.Errorf("%s knows %d members, want %d: %+v", name, len(ring.Members), len(rings), ring.Members)
		case ring.Rings != 1 || !ring.Handover.Done:
			return fmt.Errorf("%s still uses %d rings, and has %d rooms to hand over or to take over", name, ring.Rings, ring.Handover.Pending)
		case !ring.Quorate || ring.Leader == "":
			return fmt.Errorf("%s knows no leader, or too few members: %s", name, ring.Waiting)
		}
		for _, m := range ring.Members {
			if _, ok := rings[m.Name]; !ok || m.State != "full" || !m.Handover {
				return fmt.Errorf("%s knows the member %+v", name, m)
			}
		}
	}
	return nil
}

// MakeKeys runs parlor to create the certificates and keys for nodes with these names.
func MakeKeys(ctx context.Context, parlor, dir string, names ...string) error {
	return Run(ctx, append([]string{parlor, "cert", "--out", dir}, names...))
}

// KeyFlags returns the flags with which a node uses the files from MakeKeys.
func KeyFlags(dir, name string) []string {
	file := func(name string) string { return filepath.Join(dir, name) }
	return []string{"--cluster-cert", file(name + ".pem"), "--cluster-key", file(name + "-key.pem"),
		"--cluster-ca", file("ca.pem"), "--gossip-key-file", file("gossip.key")}
}
