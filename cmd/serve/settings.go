package serve

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/kafka"
	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/httpfront"
)

// setting is one setting of a node. The key is the name of its flag and of its line in the
// configuration file. In capitals after PARLOR_ it is the environment variable.
type setting struct {
	key   string
	value string // placeholder in help; empty for a flag without a value
	def   string // default; empty if it is empty or not constant
	field
	help string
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

	maxReplaceAfter = 365 * 24 * time.Hour
)

// What clients may do without a token.
const (
	anonymousNone      = "none"
	anonymousSubscribe = "subscribe"
	anonymousAll       = "all"
)

// settings returns all settings of a node, in the order of the help. They store their values in c.
func settings(p Program, c *config) []setting {
	listen := cmp.Or(p.Listen, defaultListen)
	return []setting{
		// The most common settings, rooms and streams.
		{"listen", "HOST:PORT", listen, one(&c.listen, listenAddress(listen)),
			"public address; port 0 uses any free port"},
		{"admin", "HOST:PORT", defaultAdmin, one(&c.admin, adminAddress),
			"address for metrics, profiles and health; off for none"},
		{"data", "DIR", cmp.Or(p.Data, defaultData), one(&c.data, filePath),
			"directory for the rooms' data"},
		{"node", "NAME", "", one(&c.node, name),
			"name of this node, 1 to 64 of A-Z a-z 0-9 . _ -; unique in a cluster (default: the host name)"},
		{"durability", "fsync|memory|quorum-fsync|quorum-memory", "", one(&c.durability, oneOf(fsync, inMemory, quorumFsync, quorumMemory)),
			"when a publish is answered: when the message is on disk (fsync) or only in memory (memory); in a cluster, when most replicas of the room have it on disk (quorum-fsync) or in memory (quorum-memory) (default: fsync, in a cluster quorum-fsync)"},
		{"history", "N", "10", one(&c.history, number(1, 1000)),
			"number of messages that a room keeps for clients that reconnect, 1 to 1000"},
		{"max-message", "SIZE", strconv.Itoa(actors.MaxBroadcast), one(&c.maxMessage, size(1<<10, actors.LargestMessage)),
			"size of the largest message, 1KiB to 64KiB, the same on every node; above the default, many clients can't read the event"},
		{"update", "DURATION", "3s", one(&c.update, intervalOrZero),
			"time between update events; 0 sends none"},
		{"heartbeat", "DURATION", cmp.Or(p.Heartbeat, defaultHeartbeat).String(), one(&c.heartbeat, duration(time.Second, maxInterval)),
			"silence after which a stream gets a heartbeat, 1s or more; must be shorter than the idle timeout of proxies"},
		{"queue-messages", "N", "256", one(&c.queueMessages, number(1, 1<<20)),
			"maximum number of messages that wait for one stream"},
		{"queue-bytes", "SIZE", "256KiB", one(&c.queueBytes, size(1<<10, 1<<30)),
			"maximum number of bytes that wait for one stream"},
		{"slow", "close|gap|latest", "close", one(&c.slow, oneOf("close", "gap", "latest")),
			"what happens to a stream that is slower: close (it ends, and the client resumes), gap (it skips to the messages that the room keeps), latest (it skips to the newest message)"},
		{"idle", "DURATION", "60s", one(&c.idle, duration(minInterval, maxInterval)),
			"time without use after which a room sleeps"},
		{"room-lifetime", "[ROOMS=]DURATION", "", list(&c.lifetimes, roomLifetime),
			"time without use after which a room is deleted; ROOMS is a name, or the beginning of names and *; may be repeated; the same on every node (default: rooms stay for ever)"},
		{"drain", "DURATION", "15s", one(&c.drain, duration(0, maxInterval)),
			"time in which streams are closed when the server stops; 0 closes them all at once"},

		// The cluster.
		{"cluster", "HOST:PORT", "", one(&c.cluster, clusterAddress),
			"address of this node for the other nodes of its cluster; the next two ports are used too (default: none, a single node)"},
		{"advertise", "HOST:PORT", "", one(&c.advertise, clusterAddress),
			"address that other nodes use to reach this node, if it is not the address of cluster, for example behind NAT or with published container ports; the next two ports must lead to the next two ports of cluster (default: the address of cluster)"},
		{"cluster-name", "NAME", "parlor", one(&c.clusterName, name),
			"name of the cluster; nodes of other clusters are ignored"},
		{"join", "ADDRESSES", "", list(&c.join, clusterAddress),
			"cluster addresses of other nodes, comma-separated or repeated; all nodes may have the same list, even if it contains their own address (default: none)"},
		{"expect", "N", "", one(&c.expect, number(1, cluster.MaxExpect)),
			"number of nodes with which a new cluster begins, 1 to 64; it waits until so many have connected; no effect later (default: 1 without join)"},
		{"roles", "ROLES", "front,room", list(&c.roles, oneOf(string(cluster.RoleFront), string(cluster.RoleRoom))),
			"tasks of this node in the cluster: front (serves clients), room (owns rooms and stores replicas)"},
		{"replicas", "N", "3", one(&c.replicas, number(1, cluster.MaxReplicas)),
			"number of replicas of each room, 1 to 7; fewer if the cluster has fewer nodes; a new number takes effect when all nodes have it"},
		{"zone", "NAME", "", one(&c.zone, zone),
			"zone of this node, such as a rack or an availability zone; the replicas of a room are put into different zones (default: none)"},
		{"dead-after", "DURATION", "1s", one(&c.deadAfter, duration(minDeadAfter, maxDeadAfter)),
			"time between gossip reporting a node as dead and other nodes taking its rooms"},
		{"replace-after", "DURATION", "10m", one(&c.replaceAfter, duration(time.Second, maxReplaceAfter)),
			"time for which a node may be away before other nodes copy its rooms; this gives up no data"},
		{"cluster-cert", "FILE", "", one(&c.clusterCert, filePath),
			"certificate of this node, PEM; with cluster-key and cluster-ca the nodes authenticate each other and encrypt; parlor cert makes all three (default: plain text)"},
		{"cluster-key", "FILE", "", one(&c.clusterKey, filePath),
			"private key of that certificate, PEM (default: none)"},
		{"cluster-ca", "FILE", "", one(&c.clusterCA, filePath),
			"certificates of the authorities that signed the nodes' certificates, PEM (default: none)"},
		{"gossip-key-file", "FILE", "", one(&c.gossipKeyFile, filePath),
			"file with the keys that encrypt gossip, base64 or hex, one a line; the first one encrypts, all decrypt (default: plain text)"},

		// Tokens, users and limits.
		{"jwt-key-file", "FILES", "", list(&c.access.jwtKeyFiles, filePath),
			"files with keys for tokens, comma-separated or repeated: a secret of 32 bytes or more, a public key or certificate in PEM, or a JWK set; with keys, clients need tokens, see parlor token (default: none, and every client may do everything)"},
		{"jwks-file", "FILES", "", list(&c.access.jwksFiles, filePath),
			"the same, but the files may only contain JWK sets (default: none)"},
		{"jwt-issuer", "TEXT", "", one(&c.access.jwtIssuer, text),
			"iss that tokens must have (default: any)"},
		{"jwt-audience", "TEXT", "", one(&c.access.jwtAudience, text),
			"aud that tokens must have (default: any)"},
		{"anonymous", "none|subscribe|all", "", one(&c.access.anonymous, oneOf(anonymousNone, anonymousSubscribe, anonymousAll)),
			"what clients may do without a token (default: none with jwt-key-file or jwks-file, else all)"},
		{"one-stream-per-user", "", "false", one(&c.access.onePerUser, boolean),
			"a user's new stream ends the user's older ones on all nodes; the user is the sub of the token"},
		{"trusted-proxy", "CIDRS", "", list(&c.access.trustedProxies, network),
			"networks of proxies, comma-separated or repeated; their X-Forwarded-For has the client's address (default: none)"},
		{"streams-per-token", "N", "100", one(&c.access.streamsPerToken, number(1, 1<<30)),
			"maximum number of open streams with one token on this node"},
		{"streams-per-room", "N", "0", one(&c.access.streamsPerRoom, number(0, 1<<30)),
			"maximum number of open streams of one room on this node; 0 for no limit"},
		{"publish-rate", "N", "0", one(&c.access.publishRate, number(0, 1<<30)),
			"maximum number of publishes a second with one token, or from one address without a token, on this node; 0 for no limit"},
		{"room-publish-rate", "N", "0", one(&c.access.roomPublishRate, number(0, 1<<30)),
			"maximum number of publishes a second to one room through this node; 0 for no limit"},

		// Kafka and webhooks.
		{"kafka-brokers", "ADDRESSES", "", list(&c.sinks.brokers, address),
			"addresses of Kafka brokers, comma-separated or repeated; one is enough to find the others (default: no Kafka)"},
		{"kafka-topic", "NAME", "", one(&c.sinks.topic, text),
			"topic to which all committed messages are delivered, at least once, in the order of each room; the room is the record's key (default: " + cmp.Or(p.KafkaTopic, "none") + ")"},
		{"kafka-consume", "NAME", "", one(&c.sinks.consume, text),
			"topic whose records are published, to the room in the record's header room, else in its key, else global (default: none)"},
		{"kafka-group", "NAME", kafka.DefaultGroup, one(&c.sinks.group, text),
			"consumer group of kafka-consume, the same on all nodes"},
		{"kafka-tls", "", "false", one(&c.sinks.kafkaTLS, boolean),
			"use TLS for the connections to the brokers"},
		{"kafka-ca-file", "FILE", "", one(&c.sinks.kafkaCA, filePath),
			"certificates of the authorities that signed the brokers' certificates, PEM (default: those of the system)"},
		{"kafka-cert-file", "FILE", "", one(&c.sinks.kafkaCert, filePath),
			"certificate of this node for the brokers, PEM (default: none)"},
		{"kafka-key-file", "FILE", "", one(&c.sinks.kafkaKey, filePath),
			"private key of that certificate, PEM (default: none)"},
		{"kafka-sasl", "plain|scram-sha-256|scram-sha-512", "", one(&c.sinks.sasl, oneOf(kafka.MechanismPlain, kafka.MechanismScramSHA256, kafka.MechanismScramSHA512)),
			"mechanism for the login at the brokers (default: no authentication)"},
		{"kafka-user", "NAME", "", one(&c.sinks.kafkaUser, text),
			"user for kafka-sasl (default: none)"},
		{"kafka-password-file", "FILE", "", one(&c.sinks.passwordFile, filePath),
			"file with the user's password (default: none)"},
		{"sink-bytes", "SIZE", "256MiB", one(&c.sinks.bytes, size(1<<20, 1<<40)),
			"maximum size of messages that wait for Kafka, or for the webhook, on this node; above it, the rooms with the most waiting messages lose their oldest ones"},
		{"webhook-url", "URL", "", one(&c.sinks.webhook, text),
			"URL that gets a signed POST when a room gets its first stream or loses its last one (default: none)"},
		{"webhook-key-file", "FILE", "", one(&c.sinks.webhookKeyFile, filePath),
			"file with the keys that sign these requests, 32 bytes or more, one a line; read again every minute (default: none)"},
		{"webhook-joins", "", "false", one(&c.sinks.webhookJoins, boolean),
			"also send a request to webhook-url for every stream that opens or ends"},

		// Connections, the log and the process.
		{"cors-origin", "ORIGINS", "*", list(&c.corsOrigins, httpfront.ParseOrigin),
			"origins whose web pages may use the server, as scheme://host[:port], comma-separated or repeated; * for all"},
		{"host", "NAMES", "", list(&c.hosts, httpfront.ParseHost),
			"host names for which the server answers, comma-separated or repeated (default: all)"},
		{"insecure", "", "false", one(&c.insecure, boolean),
			"let other machines reach the server without authentication: every client may publish and subscribe, and without keys every program may join the cluster"},
		{"insecure-admin", "", "false", one(&c.adminOpen, boolean),
			"let other machines reach the admin address, which has no authentication: metrics, profiles and, if clients need no tokens, backups"},
		{"tls-cert", "FILE", "", one(&c.tlsCert, filePath),
			"certificate chain for HTTPS, PEM; needs tls-key (default: plain HTTP)"},
		{"tls-key", "FILE", "", one(&c.tlsKey, filePath),
			"private key of the certificate, PEM"},
		{"streams-per-ip", "N", "1000", one(&c.streamsPerIP, number(1, 1<<30)),
			"maximum number of open streams of one IP address; loopback has no limit"},
		{"max-connections", "N", "0", one(&c.maxConnections, number(0, 1<<30)),
			"maximum number of open connections, streams included; 0 uses the limit of open files"},
		{"log-format", "text|json", "text", one(&c.logFormat, oneOf("text", "json")),
			"format of the log"},
		{"log-level", "debug|info|warn|error", "info", one(&c.logLevel, logLevel),
			"lowest level that is logged"},
		{"ready-fd", "FD", "-1", one(&c.readyFD, descriptor),
			"file descriptor, 3 or more; when the server is ready, it writes \"listen=ADDR admin=ADDR\" to it and closes it; -1 for none"},
		{configKey, "FILE", "", one(new(string), filePath),
			"file with settings as lines \"key = value\"; the keys are the names of these flags, and # begins a comment (default: no file)"},
	}
}
