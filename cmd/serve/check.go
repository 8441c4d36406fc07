package serve

import (
	"cmp"
	"errors"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/parlor-sse/parlor/actors/kafka"
	"github.com/parlor-sse/parlor/actors/webhook"
	"github.com/parlor-sse/parlor/cluster/certs"
	"github.com/parlor-sse/parlor/cluster/gossip"
	"github.com/parlor-sse/parlor/httpfront/auth"
)

// checker collects all mistakes in a configuration, so that people can correct them together.
type checker struct {
	*config
	invalid map[string]bool // settings with invalid values; they are empty and not reported again
	errs    []error
}

func (c *checker) refuse(key, format string, args ...any) {
	c.errs = append(c.errs, refuse(key, format, args...))
}

// refuseErr refuses a setting if err is not nil.
func (c *checker) refuseErr(key string, err error) {
	if err != nil {
		c.refuse(key, "%v", err)
	}
}

// refuseIf refuses each setting for which the map has true.
func (c *checker) refuseIf(why string, wrong map[string]bool) {
	for _, key := range slices.Sorted(maps.Keys(wrong)) {
		if wrong[key] {
			c.refuse(key, "%s", why)
		}
	}
}

// apply sets a setting to its input.
func (c *checker) apply(s setting, in input) {
	for _, value := range in.values {
		err := s.set(in, value)
		if err == nil && s.key == "data" {
			err = checkLiteral(value, c.data)
		}
		if err != nil {
			c.invalid[s.key] = true
			c.refuse(s.key, "%v (set by %s)", err, in.origin)
		}
	}
}

// check refuses combinations of settings that are impossible or dangerous, sets the defaults that
// depend on other settings, and loads certificates and keys. It returns all mistakes.
func (c *checker) check() error {
	c.checkTokens()
	c.checkKafka()
	c.checkWebhook()
	c.checkHTTP()
	switch {
	case c.invalid["cluster"]: // it is not known whether the node should be in a cluster
	case c.cluster == "":
		c.checkSingleNode()
	default:
		c.checkCluster()
		c.checkClusterKeys()
	}
	return errors.Join(c.errs...)
}

// exposed reports whether other machines can reach an address, although --insecure is not set.
func (c *checker) exposed(addr string) bool { return addr != "" && !c.insecure && beyondLoopback(addr) }

// wantsTokens reports whether a key file for tokens is set, even if its name is invalid.
func (c *checker) wantsTokens() bool {
	return c.access.hasKeys() || c.invalid["jwt-key-file"] || c.invalid["jwks-file"]
}

func (c *checker) checkTokens() {
	a := &c.access
	switch {
	case a.hasKeys():
		keys, skipped, err := a.readKeys()
		if err != nil {
			c.errs = append(c.errs, err)
			return
		}
		a.skippedKeys, a.anonymous = skipped, cmp.Or(a.anonymous, anonymousNone)
		a.tokens, err = auth.New(auth.Config{Keys: keys, Issuer: a.jwtIssuer, Audience: a.jwtAudience})
		c.refuseErr("jwt-key-file", err)
	case !c.wantsTokens():
		a.anonymous = cmp.Or(a.anonymous, anonymousAll)
		// A user who sets these expects that clients need tokens.
		c.refuseIf("has an effect only with tokens, so set --jwt-key-file too", map[string]bool{
			"jwt-issuer":          a.jwtIssuer != "",
			"jwt-audience":        a.jwtAudience != "",
			"anonymous":           a.anonymous != anonymousAll,
			"one-stream-per-user": a.onePerUser,
		})
	}
}

func (c *checker) checkKafka() {
	if c.invalid["kafka-brokers"] {
		return
	}
	s, before := &c.sinks, len(c.errs)
	needs := func(key string, set bool, other string, otherSet bool) {
		if set && !otherSet && !c.invalid[other] {
			c.refuse(key, "has an effect only with %s, so set that too", other)
		}
	}
	brokers := len(s.brokers) > 0
	if brokers && !c.invalid["kafka-topic"] {
		s.topic = cmp.Or(s.topic, s.defaultTopic)
	}
	needs("kafka-topic", s.topic != "", "kafka-brokers", brokers)
	needs("kafka-consume", s.consume != "", "kafka-brokers", brokers)
	needs("kafka-tls", s.kafkaTLS, "kafka-brokers", brokers)
	needs("kafka-sasl", s.sasl != "", "kafka-brokers", brokers)
	needs("kafka-ca-file", s.kafkaCA != "", "kafka-tls", s.kafkaTLS)
	needs("kafka-cert-file", s.kafkaCert != "", "kafka-tls", s.kafkaTLS)
	needs("kafka-cert-file", s.kafkaCert != "", "kafka-key-file", s.kafkaKey != "")
	needs("kafka-key-file", s.kafkaKey != "", "kafka-cert-file", s.kafkaCert != "")
	needs("kafka-user", s.kafkaUser != "", "kafka-sasl", s.sasl != "")
	needs("kafka-sasl", s.sasl != "", "kafka-user", s.kafkaUser != "")
	needs("kafka-sasl", s.sasl != "", "kafka-password-file", s.passwordFile != "")
	needs("kafka-password-file", s.passwordFile != "", "kafka-sasl", s.sasl != "")
	if brokers && s.consume != "" && s.consume == s.topic {
		c.refuse("kafka-consume", "is the topic of kafka-topic, so every message would be published again and again")
	}
	if brokers && len(c.errs) == before {
		c.errs = append(c.errs, s.loadKafka())
	}
	if s.sasl == kafka.MechanismPlain && !s.kafkaTLS && slices.ContainsFunc(s.brokers, c.exposed) {
		c.refuse("kafka-sasl", "plain sends the password without encryption; set kafka-tls, or insecure if you want this")
	}
}

func (c *checker) checkWebhook() {
	var err error
	switch s := &c.sinks; {
	case c.invalid["webhook-url"] || c.invalid["webhook-key-file"]:
	case s.webhook == "" && s.webhookKeyFile == "":
	case s.webhook == "":
		c.refuse("webhook-key-file", "has an effect only with webhook-url, so set that too")
	case s.webhookKeyFile == "":
		c.refuse("webhook-url", "needs webhook-key-file, so that the receiver can verify who sends the requests")
	default:
		if s.hookKeys, err = s.readHookKeys(); err != nil {
			c.errs = append(c.errs, err)
		} else if err := (webhook.Config{URL: s.webhook, Keys: s.hookKeys}).Validate(); err != nil {
			c.refuse("webhook-url", "%s", strings.TrimPrefix(err.Error(), "webhook: "))
		}
	}
}

func (c *checker) checkHTTP() {
	if c.exposed(c.listen) && !c.wantsTokens() {
		c.refuse("listen", "other machines can reach %s, and every client there could publish and subscribe; set --jwt-key-file, or --insecure if you want this", c.listen)
	}
	if c.exposed(c.admin) && !c.adminOpen {
		c.refuse("admin", "other machines can reach %s, and it needs no authentication; set --insecure-admin if you want this", c.admin)
	}
	if !c.adminIsDefault && conflicts(c.admin, c.listen, 1) {
		c.refuse("admin", "%s and the public address %s use the same port: choose another port for --admin or --listen", c.admin, c.listen)
	}
	if len(c.corsOrigins) > 1 && slices.Contains(c.corsOrigins, "*") {
		c.refuse("cors-origin", "* allows every origin, so it must be the only one")
	}
	var err error
	switch {
	case c.tlsCert == "" && c.tlsKey == "":
	case c.tlsKey == "":
		c.refuse("tls-key", "must be set together with --tls-cert")
	case c.tlsCert == "":
		c.refuse("tls-cert", "must be set together with --tls-key")
	default:
		if c.certificate, err = openCertificate(c.tlsCert, c.tlsKey); err != nil {
			c.refuse("tls-cert", "can't serve HTTPS: %v", err)
		}
	}
}

func (c *checker) checkSingleNode() {
	switch c.durability {
	case "", quorumFsync:
		c.durability = fsync // the same as quorum-fsync with one node
	case quorumMemory:
		c.refuse("durability", "%s is for a cluster; for a single node use %s", c.durability, inMemory)
	}
	// A user who sets these expects a cluster.
	c.refuseIf("has an effect only in a cluster, so set --cluster too", map[string]bool{
		"join":            len(c.join) > 0,
		"expect":          c.expect > 1,
		"advertise":       c.advertise != "",
		"cluster-cert":    c.clusterCert != "",
		"cluster-key":     c.clusterKey != "",
		"cluster-ca":      c.clusterCA != "",
		"gossip-key-file": c.gossipKeyFile != "",
	})
	c.expect = 1
	if c.checkRoles() < 2 && !c.invalid["roles"] {
		c.refuse("roles", "a single node needs both roles, front and room: set --cluster, or leave out --roles")
	}
}

// checkRoles returns the number of different roles.
func (c *checker) checkRoles() int {
	n := len(slices.Compact(slices.Sorted(slices.Values(c.roles))))
	if n < len(c.roles) {
		c.refuse("roles", "has the same role twice: %s", strings.Join(c.roles, ","))
	}
	return n
}

// clusterPorts is the number of ports that a node uses, from that of --cluster on.
const clusterPorts = 3

func (c *checker) checkCluster() {
	c.durability = cmp.Or(c.durability, quorumFsync)
	if c.durability == fsync || c.durability == inMemory {
		c.refuse("durability", "%s is for a single node; for a cluster use quorum-%[1]s", c.durability)
	}
	if c.expect == 0 && !c.invalid["expect"] && (len(c.join) > 0 || c.invalid["join"]) {
		c.refuse("expect", "must be set together with --join, to the number of nodes with which the cluster begins")
	}
	c.expect = max(c.expect, 1)
	c.checkRoles()
	_, first := splitAddress(c.cluster)
	for _, other := range []struct{ key, addr string }{{"listen", c.listen}, {"admin", c.admin}} {
		if conflicts(other.addr, c.cluster, clusterPorts) {
			c.refuse("cluster", "%s uses the ports %d to %d, and --%s uses one of them: change one of the two", c.cluster, first, first+clusterPorts-1, other.key)
		}
	}
}

// checkClusterKeys loads the files with which nodes authenticate each other. They are required if other
// machines can reach the node.
func (c *checker) checkClusterKeys() {
	var missing []string
	var err error
	switch {
	case c.clusterCert == "" && c.clusterKey == "" && c.clusterCA == "":
		missing = []string{"--cluster-cert", "--cluster-key", "--cluster-ca"}
	case c.invalid["cluster-cert"] || c.invalid["cluster-key"] || c.invalid["cluster-ca"] || c.invalid["node"]:
	case c.clusterCert == "" || c.clusterKey == "" || c.clusterCA == "":
		c.refuseIf("must be set too: --cluster-cert, --cluster-key and --cluster-ca are needed together", map[string]bool{
			"cluster-cert": c.clusterCert == "", "cluster-key": c.clusterKey == "", "cluster-ca": c.clusterCA == "",
		})
	default:
		c.identity, err = certs.Load(c.clusterCert, c.clusterKey, c.clusterCA, c.node)
		c.refuseErr(identityKey(err), err)
	}
	if c.gossipKeyFile == "" {
		missing = append(missing, "--gossip-key-file")
	} else {
		c.gossipKeys, err = gossip.ReadKeys(c.gossipKeyFile)
		c.refuseErr("gossip-key-file", err)
	}
	if len(missing) > 0 && c.exposed(c.cluster) {
		c.refuse("cluster", "other machines can reach %s, and every program there could join the cluster; set %s (parlor cert makes the files), or --insecure if you want this",
			c.cluster, strings.Join(missing, ", "))
	}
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

// conflicts reports whether a listener on addr would use one of that many ports from other on.
func conflicts(addr, other string, ports int) bool {
	host, port := splitAddress(addr)
	otherHost, first := splitAddress(other)
	return port != 0 && first <= port && port < first+ports && sameHost(host, otherHost)
}

// splitAddress splits an address that is valid or empty.
func splitAddress(addr string) (host string, port int) {
	host, digits, _ := net.SplitHostPort(addr)
	port, _ = strconv.Atoi(digits)
	return host, port
}

// sameHost reports whether listeners on the two hosts would conflict if they had the same port.
func sameHost(a, b string) bool {
	every := func(host string) bool {
		ip, err := netip.ParseAddr(host)
		return host == "" || err == nil && ip.IsUnspecified()
	}
	local := func(host string) string {
		if strings.EqualFold(host, localhost) {
			return "127.0.0.1"
		}
		return host
	}
	return every(a) || every(b) || local(a) == local(b)
}

// beyondLoopback reports whether other machines may be able to reach a listener on the address. It
// does not look up names, since their addresses may change.
func beyondLoopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return true
	}
	if strings.EqualFold(host, localhost) {
		return false
	}
	ip, err := netip.ParseAddr(host)
	return err != nil || !ip.Unmap().IsLoopback()
}
