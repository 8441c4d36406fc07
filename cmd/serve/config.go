package serve

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"net/url"
	"os"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/parlor-sse/parlor/actors/kafka"
	"github.com/parlor-sse/parlor/cluster/certs"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
	"github.com/parlor-sse/parlor/httpfront/auth"
)

// config is the checked configuration of a server: all values are valid, and they do not contradict
// each other.
type config struct {
	listen string // host:port of the public address; port 0 picks one
	admin  string // host:port of the admin address; empty without one
	data   string // directory
	node   string // [A-Za-z0-9._-]{1,64}

	durability string // fsync or memory; in a cluster quorumFsync or quorumMemory

	cluster       string          // host:port of gossip; Raft and the messages between rooms use the next two ports; empty for a single node
	advertise     string          // host:port by which other nodes reach the first of these ports; empty if it is the same
	clusterName   string          // [A-Za-z0-9._-]{1,64}
	join          []string        // host:port of gossip at other nodes; may contain this node
	expect        int             // number of nodes with which a new cluster begins, 1 to cluster.MaxExpect
	roles         []string        // front, room or both; a single node has both
	replicas      int             // replicas of a room, 1 to cluster.MaxReplicas
	deadAfter     time.Duration   // how long a node is dead before others take its rooms
	replaceAfter  time.Duration   // how long it is away before others copy its rooms
	zone          string          // may be empty
	clusterCert   string          // file; these three are empty for plain text
	clusterKey    string          // file
	clusterCA     string          // file
	gossipKeyFile string          // file; empty for plain text
	identity      *certs.Identity // from the three files; may be nil
	gossipKeys    [][]byte        // from the file; the first one encrypts; may be nil

	history       int           // messages that a room keeps, 1 to 1000
	maxMessage    int           // size of the largest message, in bytes
	update        time.Duration // time between update events; 0 for none
	heartbeat     time.Duration // silence before a heartbeat, 1s or more
	queueMessages int           // maximum number of messages that wait for a stream, 1 or more
	queueBytes    int           // maximum number of bytes that wait for a stream
	slow          string        // close, gap or latest: what happens to a stream that is slower
	idle          time.Duration // time without use after which a room sleeps; positive
	lifetimes     []lifetime    // after which unused rooms are deleted
	drain         time.Duration // time in which the streams are closed at the end; 0 closes them at once

	corsOrigins []string // "*" alone, or scheme://host[:port] in lower case
	hosts       []string // host names that requests may have; empty for all
	insecure    bool     // other machines may reach the server without authentication
	adminOpen   bool     // the same, only for the admin address

	tlsCert     string          // file; empty without TLS
	tlsKey      string          // file
	certificate *webCertificate // nil without TLS

	access access
	sinks  sinkConfig

	streamsPerIP   int // 1 or more
	maxConnections int // 0 for as many as the limit of file descriptors allows

	logFormat string // text or json
	logLevel  slog.Level

	adminIsDefault bool // use another port if that of admin is taken, since it is only the default

	readyFD int // descriptor to which the addresses are written when the server is ready; -1 for none
}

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

// loadConfig reads the configuration: command line, environment, configuration file and defaults,
// where the earlier one wins. It also sets the program's own flags. The error is flag.ErrHelp after
// --help, which it prints to stdout. Otherwise the error joins a cli.UsageError for each mistake.
func loadConfig(p Program, args []string, stdout io.Writer) (config, error) {
	host, _ := os.Hostname() // nodeName has a default
	cfg := config{node: nodeName(host), sinks: sinkConfig{defaultTopic: p.KafkaTopic}}
	table := settings(p, &cfg)
	inputs, err := flagLayer(p, table, args, stdout)
	if err != nil {
		return cfg, err
	}
	c := checker{config: &cfg, invalid: make(map[string]bool)}
	inputs.fill(c.environLayer(table, p.environ()))
	var path string
	if in, ok := inputs[configKey]; ok && one(&path, filePath).set(in, in.values[0]) == nil {
		inputs.fill(c.fileLayer(table, path))
	}
	_, chosen := inputs["admin"]
	cfg.adminIsDefault = !chosen
	for _, s := range table {
		if _, ok := inputs[s.key]; !ok && s.def != "" {
			inputs[s.key] = input{values: []string{s.def}, origin: "default", fromShell: true}
		}
		c.apply(s, inputs[s.key])
	}
	if err := c.check(); err != nil {
		return cfg, err
	}
	if _, only := inputs[checkKey]; only {
		printSettings(stdout, table, inputs, cfg)
		return cfg, errChecked
	}
	return cfg, nil
}

// errChecked ends the program like flag.ErrHelp, after --check has printed the settings.
var errChecked = fmt.Errorf("settings printed: %w", flag.ErrHelp)

// refuse returns a cli.UsageError about one setting.
func refuse(key, format string, args ...any) error {
	return cli.Usagef("%s: %s", key, fmt.Sprintf(format, args...))
}

// layer has the settings from one source, by key.
type layer map[string]input

// input is the text of one setting from one source.
type input struct {
	values    []string // in order; only lists may have several
	origin    string   // where it was set, for error messages
	fromShell bool     // from a command line, where the shell has removed comments
}

// fill adds the settings of another layer that l does not have.
func (l layer) fill(other layer) {
	for key, in := range other {
		if _, ok := l[key]; !ok {
			l[key] = in
		}
	}
}

// checkKey is a flag that prints the settings and ends the program. It is not a setting.
const (
	checkKey  = "check"
	checkHelp = "print all settings, each with the place where it was set, and exit: with code 0 if they are valid, else 2"
)

// printSettings prints all settings that have a value, in the form of a configuration file.
// Comments say where they were set.
func printSettings(w io.Writer, table []setting, inputs layer, cfg config) {
	computed := map[string]string{
		"listen": cfg.listen, "admin": cmp.Or(cfg.admin, "off"), "data": cfg.data, "node": cfg.node,
		"cluster": cfg.cluster, "durability": cfg.durability, "expect": strconv.Itoa(cfg.expect),
		"cors-origin": strings.Join(cfg.corsOrigins, ", "), "host": strings.Join(cfg.hosts, ", "), "join": strings.Join(cfg.join, ", "),
		"anonymous": cfg.access.anonymous, "kafka-topic": cfg.sinks.topic, "webhook-url": redactURL(cfg.sinks.webhook),
	}
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, s := range table {
		in := inputs[s.key]
		text, ok := computed[s.key]
		if !ok {
			text = s.text(in)
		}
		if text != "" && s.key != configKey { // a file can't contain this one
			fmt.Fprintf(tw, "%s = %s\t# %s\n", s.key, quoted(text), cmp.Or(in.origin, "default"))
		}
	}
	tw.Flush()
}

// text returns the input of a setting without quotes and comments.
func (s setting) text(in input) string {
	var all []string
	for _, value := range in.values {
		if !in.fromShell {
			value = withoutComment(value, s.list)
		}
		if s.list {
			list, _ := items(value)
			all = append(all, list...)
		} else if plain, err := unquote(value); err == nil {
			all = append(all, plain)
		}
	}
	return strings.Join(all, ", ")
}

// quoted returns a value with the quotes that it needs in a configuration file.
func quoted(text string) string {
	plain, err := unquote(text)
	switch {
	case err == nil && plain == text && withoutComment(text, false) == text:
		return text
	case strings.Contains(text, `"`):
		return "'" + text + "'"
	}
	return `"` + text + `"`
}

// redactURL removes the parts of a URL that may be secret.
func redactURL(text string) string {
	u, err := url.Parse(text)
	if text == "" || err != nil || u.User == nil && u.RawQuery == "" && len(u.Path) < 2 {
		return text
	}
	return u.Scheme + "://" + u.Host + "/..."
}
