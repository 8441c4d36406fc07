package serve

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors/kafka"
	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/httpfront"
	"github.com/parlor-sse/parlor/httpfront/auth"
)

// setting is one setting of a node. The key is the name of its flag and of its line in the
// configuration file. In capitals after PARLOR_ it is the environment variable.
type setting struct {
	key   string
	value string // placeholder in help; empty for a flag without a value
	def   string // default; empty if it is empty or not constant
	help  string
	list  bool // may be given several times; the values are joined
	set   func(cfg *config, text string) error
}

// configKey is the only setting that the configuration file can't contain.
const configKey = "config"

// Defaults that a program may change.
const (
	defaultListen    = "localhost:8080"
	defaultData      = "./parlor-data"
	defaultHeartbeat = 15 * time.Second
)

const defaultAdmin = "localhost:8081"

const envPrefix = "PARLOR_"

// env returns the name of the setting's environment variable.
func (s setting) env() string {
	return envPrefix + strings.ToUpper(strings.ReplaceAll(s.key, "-", "_"))
}

// settings returns all settings of a node, in the order of the help.
func settings(p Program) []setting {
	return slices.Concat(roomSettings(p), clusterSettings(), accessSettings(), sinkSettings(p), httpSettings())
}

// roomSettings has the most common settings, and those of rooms and streams.
func roomSettings(p Program) []setting {
	listen := cmp.Or(p.Listen, defaultListen)
	return []setting{
		{"listen", "HOST:PORT", listen, "public address; port 0 uses any free port", false,
			listenAddress(func(c *config) *string { return &c.listen }, listen)},
		{"admin", "HOST:PORT", defaultAdmin, "address for metrics, profiles and health; off for none", false,
			adminAddress},
		{"data", "DIR", cmp.Or(p.Data, defaultData), "directory for the rooms' data", false,
			file(func(c *config) *string { return &c.data })},
		{"node", "NAME", "", "name of this node, 1 to 64 of A-Z a-z 0-9 . _ -; unique in a cluster (default: the host name)", false,
			name(func(c *config) *string { return &c.node })},
		{"durability", "fsync|memory|quorum-fsync|quorum-memory", "", "when a publish is answered: when the message is on disk (fsync) or only in memory (memory); in a cluster, when most replicas of the room have it on disk (quorum-fsync) or in memory (quorum-memory) (default: fsync, in a cluster quorum-fsync)", false,
			oneOf(func(c *config) *string { return &c.durability }, fsync, inMemory, quorumFsync, quorumMemory)},
		{"history", "N", "10", "number of messages that a room keeps for clients that reconnect, 1 to 1000", false,
			number(func(c *config) *int { return &c.history }, 1, 1000)},
		{"update", "DURATION", "3s", "time between update events; 0 sends none", false,
			duration(func(c *config) *time.Duration { return &c.update }, minInterval, maxInterval, orZero)},
		{"heartbeat", "DURATION", cmp.Or(p.Heartbeat, defaultHeartbeat).String(), "silence after which a stream gets a heartbeat, 1s or more; must be shorter than the idle timeout of proxies", false,
			duration(func(c *config) *time.Duration { return &c.heartbeat }, time.Second, maxInterval, notZero)},
		{"queue-messages", "N", "256", "maximum number of messages that wait for one stream", false,
			number(func(c *config) *int { return &c.queueMessages }, 1, 1<<20)},
		{"queue-bytes", "SIZE", "256KiB", "maximum number of bytes that wait for one stream", false,
			size(func(c *config) *int { return &c.queueBytes }, 1<<10, 1<<30)},
		{"slow", "close|gap|latest", "close", "what happens to a stream that is slower: close (it ends, and the client resumes), gap (it skips to the messages that the room keeps), latest (it skips to the newest message)", false,
			oneOf(func(c *config) *string { return &c.slow }, "close", "gap", "latest")},
		{"idle", "DURATION", "60s", "time without use after which a room sleeps", false,
			duration(func(c *config) *time.Duration { return &c.idle }, minInterval, maxInterval, notZero)},
		{"drain", "DURATION", "15s", "time in which streams are closed when the server stops; 0 closes them all at once", false,
			duration(func(c *config) *time.Duration { return &c.drain }, 0, maxInterval, orZero)},
	}
}

// httpSettings has the settings of connections, of the log and of the process.
func httpSettings() []setting {
	return []setting{
		{"cors-origin", "ORIGINS", "*", "origins whose web pages may use the server, as scheme://host[:port], comma-separated or repeated; * for all", true,
			list(func(c *config) *[]string { return &c.corsOrigins }, httpfront.ParseOrigin)},
		{"host", "NAMES", "", "host names for which the server answers, comma-separated or repeated (default: all)", true,
			list(func(c *config) *[]string { return &c.hosts }, httpfront.ParseHost)},
		{"insecure", "", "false", "let other machines reach the server without authentication: every client may publish and subscribe, and without keys every program may join the cluster", false,
			boolean(func(c *config) *bool { return &c.insecure })},
		{"insecure-admin", "", "false", "let other machines reach the admin address, which has no authentication: metrics, profiles and, if clients need no tokens, backups", false,
			boolean(func(c *config) *bool { return &c.adminOpen })},
		{"tls-cert", "FILE", "", "certificate chain for HTTPS, PEM; needs tls-key (default: plain HTTP)", false,
			file(func(c *config) *string { return &c.tlsCert })},
		{"tls-key", "FILE", "", "private key of the certificate, PEM", false,
			file(func(c *config) *string { return &c.tlsKey })},
		{"streams-per-ip", "N", "1000", "maximum number of open streams of one IP address; loopback has no limit", false,
			number(func(c *config) *int { return &c.streamsPerIP }, 1, 1<<30)},
		{"max-connections", "N", "0", "maximum number of open connections, streams included; 0 uses the limit of open files", false,
			number(func(c *config) *int { return &c.maxConnections }, 0, 1<<30)},
		{"log-format", "text|json", "text", "format of the log", false,
			oneOf(func(c *config) *string { return &c.logFormat }, "text", "json")},
		{"log-level", "debug|info|warn|error", "info", "lowest level that is logged", false, logLevel},
		{"ready-fd", "FD", "-1", "file descriptor, 3 or more; when the server is ready, it writes \"listen=ADDR admin=ADDR\" to it and closes it; -1 for none", false,
			readyFD},
		{configKey, "FILE", "", "file with settings as lines \"key = value\"; the keys are the names of these flags, and # begins a comment (default: no file)", false,
			func(*config, string) error { return nil }},
	}
}

func adminAddress(c *config, value string) error {
	switch strings.ToLower(value) {
	case "off", "none", "no", "false":
		c.admin = ""
		return nil
	}
	return listenAddress(func(c *config) *string { return &c.admin }, defaultAdmin)(c, value)
}

func logLevel(c *config, value string) error {
	levels := map[string]slog.Level{
		"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "warning": slog.LevelWarn, "error": slog.LevelError,
	}
	level, ok := levels[strings.ToLower(value)]
	if !ok {
		return fmt.Errorf("%q is not one of debug, info, warn, error", value)
	}
	c.logLevel = level
	return nil
}

func readyFD(c *config, value string) error {
	if err := number(func(c *config) *int { return &c.readyFD }, -1, 1<<20)(c, value); err != nil {
		return err
	}
	if 0 <= c.readyFD && c.readyFD < 3 {
		return fmt.Errorf("%d is a standard stream: use 3 or more, or -1 for none", c.readyFD)
	}
	return nil
}

// The kinds of durability.
const (
	fsync        = "fsync"
	inMemory     = "memory"
	quorumFsync  = "quorum-fsync"
	quorumMemory = "quorum-memory"
)

const (
	minDeadAfter = 100 * time.Millisecond
	maxDeadAfter = time.Hour
)

// clusterSettings has the settings of the cluster.
func clusterSettings() []setting {
	return []setting{
		{"cluster", "HOST:PORT", "", "address of this node for the other nodes of its cluster; the next two ports are used too (default: none, a single node)", false,
			ownClusterAddress},
		{"advertise", "HOST:PORT", "", "address that other nodes use to reach this node, if it is not the address of cluster, for example behind NAT or with published container ports; the next two ports must lead to the next two ports of cluster (default: the address of cluster)", false,
			advertisedAddress},
		{"cluster-name", "NAME", "parlor", "name of the cluster; nodes of other clusters are ignored", false,
			name(func(c *config) *string { return &c.clusterName })},
		{"join", "ADDRESSES", "", "cluster addresses of other nodes, comma-separated or repeated; all nodes may have the same list, even if it contains their own address (default: none)", true,
			list(func(c *config) *[]string { return &c.join }, clusterAddress)},
		{"expect", "N", "", "number of nodes with which a new cluster begins, 1 to 64; it waits until so many have connected; no effect later (default: 1 without join)", false,
			number(func(c *config) *int { return &c.expect }, 1, cluster.MaxExpect)},
		{"roles", "ROLES", "front,room", "tasks of this node in the cluster: front (serves clients), room (owns rooms and stores replicas)", true,
			list(func(c *config) *[]string { return &c.roles }, role)},
		{"replicas", "N", "3", "number of replicas of each room, 1 to 7, the same on every node; fewer if the cluster has fewer nodes", false,
			number(func(c *config) *int { return &c.replicas }, 1, cluster.MaxReplicas)},
		{"dead-after", "DURATION", "1s", "time between gossip reporting a node as dead and other nodes taking its rooms", false,
			duration(func(c *config) *time.Duration { return &c.deadAfter }, minDeadAfter, maxDeadAfter, notZero)},
		{"cluster-cert", "FILE", "", "certificate of this node, PEM; with cluster-key and cluster-ca the nodes authenticate each other and encrypt; parlor cert makes all three (default: plain text)", false,
			file(func(c *config) *string { return &c.clusterCert })},
		{"cluster-key", "FILE", "", "private key of that certificate, PEM (default: none)", false,
			file(func(c *config) *string { return &c.clusterKey })},
		{"cluster-ca", "FILE", "", "certificates of the authorities that signed the nodes' certificates, PEM (default: none)", false,
			file(func(c *config) *string { return &c.clusterCA })},
		{"gossip-key-file", "FILE", "", "file with the keys that encrypt gossip, base64 or hex, one a line; the first one encrypts, all decrypt (default: plain text)", false,
			file(func(c *config) *string { return &c.gossipKeyFile })},
	}
}

// ownClusterAddress also accepts an empty value, so that a flag can remove the address that the
// configuration file has.
func ownClusterAddress(c *config, value string) (err error) {
	if value != "" {
		value, err = clusterAddress(value)
	}
	c.cluster = value
	return err
}

// advertisedAddress also accepts an empty value, like ownClusterAddress.
func advertisedAddress(c *config, value string) (err error) {
	if value != "" {
		value, err = clusterAddress(value)
	}
	c.advertise = value
	return err
}

// clusterAddress parses an address of a node. Two more ports must exist after its port.
func clusterAddress(value string) (string, error) {
	value, err := address(value)
	if err != nil {
		return "", err
	}
	host, port, _ := net.SplitHostPort(value)
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		return "", fmt.Errorf("%q is not the address of one machine, so other nodes can't connect to it", value)
	}
	if n, _ := strconv.Atoi(port); n < 1 || n > cluster.MaxPort {
		return "", fmt.Errorf("port %s is not a number from 1 to %d; the next two ports are used too", port, cluster.MaxPort)
	}
	return value, nil
}

func role(value string) (string, error) {
	roles := []string{string(cluster.RoleFront), string(cluster.RoleRoom)}
	plain := strings.ToLower(value)
	if !slices.Contains(roles, plain) {
		return "", fmt.Errorf("%q is not one of %s", value, strings.Join(roles, ", "))
	}
	return plain, nil
}

// What clients may do without a token.
const (
	anonymousNone      = "none"
	anonymousSubscribe = "subscribe"
	anonymousAll       = "all"
)

// access has the settings for tokens, users and limits.
type access struct {
	jwtKeyFiles []string // files with keys for tokens
	jwksFiles   []string // files with JWK sets; without any file there are no tokens
	jwtIssuer   string   // of tokens; empty for any
	jwtAudience string   // of tokens; empty for any
	anonymous   string   // what clients may do without a token; empty for the default
	onePerUser  bool     // a user's newest stream ends the others

	trustedProxies []netip.Prefix // proxies whose X-Forwarded-For is used

	streamsPerToken int // 1 or more
	streamsPerRoom  int // 0 for no limit
	publishRate     int // publishes a second with one token or from one address; 0 for no limit
	roomPublishRate int // publishes a second to one room; 0 for no limit

	tokens      *auth.Verifier // nil without keys
	skippedKeys []error        // why keys in the files are not used
}

// accessSettings has the settings for tokens, users and limits.
func accessSettings() []setting {
	return []setting{
		{"jwt-key-file", "FILES", "", "files with keys for tokens, comma-separated or repeated: a secret of 32 bytes or more, a public key or certificate in PEM, or a JWK set; with keys, clients need tokens, see parlor token (default: none, and every client may do everything)", true,
			list(func(c *config) *[]string { return &c.access.jwtKeyFiles }, filePath)},
		{"jwks-file", "FILES", "", "the same, but the files may only contain JWK sets (default: none)", true,
			list(func(c *config) *[]string { return &c.access.jwksFiles }, filePath)},
		{"jwt-issuer", "TEXT", "", "iss that tokens must have (default: any)", false,
			text(func(c *config) *string { return &c.access.jwtIssuer })},
		{"jwt-audience", "TEXT", "", "aud that tokens must have (default: any)", false,
			text(func(c *config) *string { return &c.access.jwtAudience })},
		{"anonymous", "none|subscribe|all", "", "what clients may do without a token (default: none with jwt-key-file or jwks-file, else all)", false,
			oneOf(func(c *config) *string { return &c.access.anonymous }, anonymousNone, anonymousSubscribe, anonymousAll)},
		{"one-stream-per-user", "", "false", "a user's new stream ends the user's older ones on all nodes; the user is the sub of the token", false,
			boolean(func(c *config) *bool { return &c.access.onePerUser })},
		{"trusted-proxy", "CIDRS", "", "networks of proxies, comma-separated or repeated; their X-Forwarded-For has the client's address (default: none)", true,
			proxies},
		{"streams-per-token", "N", "100", "maximum number of open streams with one token on this node", false,
			number(func(c *config) *int { return &c.access.streamsPerToken }, 1, 1<<30)},
		{"streams-per-room", "N", "0", "maximum number of open streams of one room on this node; 0 for no limit", false,
			number(func(c *config) *int { return &c.access.streamsPerRoom }, 0, 1<<30)},
		{"publish-rate", "N", "0", "maximum number of publishes a second with one token, or from one address without a token, on this node; 0 for no limit", false,
			number(func(c *config) *int { return &c.access.publishRate }, 0, 1<<30)},
		{"room-publish-rate", "N", "0", "maximum number of publishes a second to one room through this node; 0 for no limit", false,
			number(func(c *config) *int { return &c.access.roomPublishRate }, 0, 1<<30)},
	}
}

// proxies parses networks or single addresses.
func proxies(c *config, value string) error {
	var texts []string
	read := list(func(*config) *[]string { return &texts }, func(text string) (string, error) {
		prefix, err := netip.ParsePrefix(text)
		if ip, ipErr := netip.ParseAddr(strings.Trim(text, "[]")); ipErr == nil {
			prefix, err = ip.Prefix(ip.BitLen())
		}
		if err != nil {
			return "", fmt.Errorf("%q is neither a network such as 10.0.0.0/8 nor an address", text)
		}
		c.access.trustedProxies = append(c.access.trustedProxies, prefix.Masked())
		return text, nil
	})
	return read(c, value)
}

// sinkConfig has the settings for Kafka and webhooks.
type sinkConfig struct {
	brokers      []string // HOST:PORT; empty without Kafka
	topic        string   // topic for messages; may be empty
	defaultTopic string   // default of topic, if there are brokers
	consume      string   // topic whose records are published; may be empty
	group        string   // consumer group
	kafkaTLS     bool
	kafkaCA      string // file; empty for the system's authorities
	kafkaCert    string // file; may be empty
	kafkaKey     string // file
	sasl         string // SASL mechanism; may be empty
	kafkaUser    string
	passwordFile string

	bytes int // maximum number of bytes that wait for a sink

	webhook        string // URL; may be empty
	webhookKeyFile string
	webhookJoins   bool

	kafka    kafka.Config // made from the settings above
	hookKeys [][]byte
}

// sinkSettings has the settings for Kafka and webhooks.
func sinkSettings(p Program) []setting {
	return []setting{
		{"kafka-brokers", "ADDRESSES", "", "addresses of Kafka brokers, comma-separated or repeated; one is enough to find the others (default: no Kafka)", true,
			list(func(c *config) *[]string { return &c.sinks.brokers }, address)},
		{"kafka-topic", "NAME", "", "topic to which all committed messages are delivered, at least once, in the order of each room; the room is the record's key (default: " + cmp.Or(p.KafkaTopic, "none") + ")", false,
			text(func(c *config) *string { return &c.sinks.topic })},
		{"kafka-consume", "NAME", "", "topic whose records are published, to the room in the record's header room, else in its key, else global (default: none)", false,
			text(func(c *config) *string { return &c.sinks.consume })},
		{"kafka-group", "NAME", kafka.DefaultGroup, "consumer group of kafka-consume, the same on all nodes", false,
			text(func(c *config) *string { return &c.sinks.group })},
		{"kafka-tls", "", "false", "use TLS for the connections to the brokers", false,
			boolean(func(c *config) *bool { return &c.sinks.kafkaTLS })},
		{"kafka-ca-file", "FILE", "", "certificates of the authorities that signed the brokers' certificates, PEM (default: those of the system)", false,
			file(func(c *config) *string { return &c.sinks.kafkaCA })},
		{"kafka-cert-file", "FILE", "", "certificate of this node for the brokers, PEM (default: none)", false,
			file(func(c *config) *string { return &c.sinks.kafkaCert })},
		{"kafka-key-file", "FILE", "", "private key of that certificate, PEM (default: none)", false,
			file(func(c *config) *string { return &c.sinks.kafkaKey })},
		{"kafka-sasl", "plain|scram-sha-256|scram-sha-512", "", "mechanism for the login at the brokers (default: no authentication)", false,
			oneOf(func(c *config) *string { return &c.sinks.sasl }, kafka.MechanismPlain, kafka.MechanismScramSHA256, kafka.MechanismScramSHA512)},
		{"kafka-user", "NAME", "", "user for kafka-sasl (default: none)", false,
			text(func(c *config) *string { return &c.sinks.kafkaUser })},
		{"kafka-password-file", "FILE", "", "file with the user's password (default: none)", false,
			file(func(c *config) *string { return &c.sinks.passwordFile })},
		{"sink-bytes", "SIZE", "256MiB", "maximum size of messages that wait for Kafka, or for the webhook, on this node; above it, the rooms with the most waiting messages lose their oldest ones", false,
			size(func(c *config) *int { return &c.sinks.bytes }, 1<<20, 1<<40)},
		{"webhook-url", "URL", "", "URL that gets a signed POST when a room gets its first stream or loses its last one (default: none)", false,
			text(func(c *config) *string { return &c.sinks.webhook })},
		{"webhook-key-file", "FILE", "", "file with the keys that sign these requests, 32 bytes or more, one a line; read again every minute (default: none)", false,
			file(func(c *config) *string { return &c.sinks.webhookKeyFile })},
		{"webhook-joins", "", "false", "also send a request to webhook-url for every stream that opens or ends", false,
			boolean(func(c *config) *bool { return &c.sinks.webhookJoins })},
	}
}
