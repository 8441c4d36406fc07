package serve

import (
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/parlor-sse/parlor/cluster/certs"
	"github.com/parlor-sse/parlor/cluster/gossip"
)

// morePorts is the number of ports after the one of --cluster that a node also uses.
const morePorts = 2

// checkCluster checks the settings about the cluster, and sets the defaults that depend on whether
// there is one.
func (c *config) checkCluster(refused map[string]bool) error {
	switch {
	case refused["cluster"]:
		return nil // it is not known whether the node shall be in a cluster
	case c.cluster == "":
		return errors.Join(c.setDurability(), c.checkAlone(refused), c.checkRoles())
	}
	return errors.Join(
		c.setDurability(),
		c.setExpect(refused),
		c.checkRoles(),
		c.checkClusterPorts(),
		c.checkClusterExposure(),
		c.loadIdentity(refused),
		c.loadGossipKeys(),
	)
}

// setDurability sets the default, and refuses a value that is for the other case.
func (c *config) setDurability() error {
	alone := c.cluster == ""
	switch kind := c.durability; {
	case alone && (kind == "" || kind == quorumFsync):
		c.durability = fsync // the same as quorum-fsync with one node
	case kind == "":
		c.durability = quorumFsync
	case alone && kind == quorumMemory:
		return refuse("durability", "%s is for a cluster; for a single node use %s", kind, inMemory)
	case !alone && (kind == fsync || kind == inMemory):
		return refuse("durability", "%s is for a single node; for a cluster use quorum-%s", kind, kind)
	}
	return nil
}

// checkAlone refuses settings that have no effect on a single node. Whoever sets them expects a
// cluster.
func (c *config) checkAlone(refused map[string]bool) error {
	var bad []error
	for _, s := range []struct {
		key string
		set bool
	}{
		{"join", len(c.join) > 0},
		{"expect", c.expect > 1},
		{"advertise", c.advertise != ""},
		{"cluster-cert", c.clusterCert != ""},
		{"cluster-key", c.clusterKey != ""},
		{"cluster-ca", c.clusterCA != ""},
		{"gossip-key-file", c.gossipKeyFile != ""},
	} {
		if s.set {
			bad = append(bad, refuse(s.key, "has an effect only in a cluster, so set --cluster too"))
		}
	}
	if !refused["roles"] && len(c.distinctRoles()) < 2 {
		bad = append(bad, refuse("roles", "a single node needs both roles, front and room: set --cluster, or leave out --roles"))
	}
	c.expect = max(c.expect, 1)
	return errors.Join(bad...)
}

func (c *config) setExpect(refused map[string]bool) error {
	if c.expect > 0 || refused["expect"] {
		return nil
	}
	if len(c.join) > 0 || refused["join"] {
		return refuse("expect", "must be set together with --join, to the number of nodes with which the cluster begins")
	}
	c.expect = 1
	return nil
}

func (c *config) distinctRoles() []string {
	return slices.Compact(slices.Sorted(slices.Values(c.roles)))
}

func (c *config) checkRoles() error {
	if len(c.distinctRoles()) < len(c.roles) {
		return refuse("roles", "has the same role twice: %s", strings.Join(c.roles, ","))
	}
	return nil
}

// checkClusterPorts refuses ports of the cluster that --listen or --admin uses.
func (c *config) checkClusterPorts() error {
	host, port, _ := net.SplitHostPort(c.cluster)
	first, _ := strconv.Atoi(port)
	var bad []error
	for _, taken := range []struct{ key, addr string }{{"listen", c.listen}, {"admin", c.admin}} {
		takenHost, takenPort, err := net.SplitHostPort(taken.addr)
		n, _ := strconv.Atoi(takenPort)
		if err == nil && sameHost(takenHost, host) && first <= n && n <= first+morePorts {
			bad = append(bad, refuse("cluster", "%s uses the ports %d to %d, and --%s uses one of them: change one of the two", c.cluster, first, first+morePorts, taken.key))
		}
	}
	return errors.Join(bad...)
}

// checkClusterExposure refuses a cluster address that other machines can reach, unless the nodes
// authenticate each other.
func (c *config) checkClusterExposure() error {
	if c.insecure || !beyondLoopback(c.cluster) {
		return nil
	}
	var missing []string
	if c.clusterCert == "" && c.clusterKey == "" && c.clusterCA == "" {
		missing = append(missing, "--cluster-cert", "--cluster-key", "--cluster-ca")
	}
	if c.gossipKeyFile == "" {
		missing = append(missing, "--gossip-key-file")
	}
	if len(missing) == 0 {
		return nil
	}
	return refuse("cluster", "other machines can reach %s, and every program there could join the cluster; set %s (parlor cert makes the files), or --insecure if you want this",
		c.cluster, strings.Join(missing, ", "))
}

// loadIdentity reads the node's certificate, its key, and the certificates of the authorities. All
// three settings are needed, or none.
func (c *config) loadIdentity(refused map[string]bool) error {
	anyGiven := false
	var missing []error
	for _, f := range []struct{ key, file string }{
		{"cluster-cert", c.clusterCert}, {"cluster-key", c.clusterKey}, {"cluster-ca", c.clusterCA},
	} {
		switch {
		case refused[f.key]:
			return nil
		case f.file != "":
			anyGiven = true
		default:
			missing = append(missing, refuse(f.key, "must be set too: --cluster-cert, --cluster-key and --cluster-ca are needed together"))
		}
	}
	if !anyGiven || refused["node"] {
		return nil
	}
	if len(missing) > 0 {
		return errors.Join(missing...)
	}
	var err error
	if c.identity, err = certs.Load(c.clusterCert, c.clusterKey, c.clusterCA, c.node); err != nil {
		return refuse(identityKey(err), "%v", err)
	}
	return nil
}

// identityKey returns the setting for the file with the error.
func identityKey(err error) string {
	if at := new(certs.FileError); errors.As(err, &at) {
		switch at.What {
		case certs.Key:
			return "cluster-key"
		case certs.Authorities:
			return "cluster-ca"
		}
	}
	return "cluster-cert"
}

func (c *config) loadGossipKeys() error {
	if c.gossipKeyFile == "" {
		return nil
	}
	var err error
	if c.gossipKeys, err = gossip.ReadKeys(c.gossipKeyFile); err != nil {
		return refuse("gossip-key-file", "%v", err)
	}
	return nil
}
