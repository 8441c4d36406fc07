package kafka

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/textfile"
)

// DefaultProbe is how often a client checks whether a broker answers if Config.Probe is 0.
const DefaultProbe = 2 * time.Second

// dialTimeout is the timeout for connecting to a broker, TLS included.
const dialTimeout = 5 * time.Second

// Config says how to connect to brokers.
type Config struct {
	Brokers  []string      // HOST:PORT of one or more; they tell the client about the others
	TLS      *tls.Config   // nil for plain TCP; see TLSFiles
	SASL     SASL          // zero for no authentication
	ClientID string        // for logs and quotas of the brokers; empty: "parlor"
	Probe    time.Duration // how often to check whether a broker answers; 0: DefaultProbe

	Logger     *slog.Logger          // required
	Registerer prometheus.Registerer // nil for no metrics
}

// SASL says how a client authenticates itself to brokers.
type SASL struct {
	Mechanism string // one of the constants; empty for no authentication
	User      string
	Password  string `json:"-"`
}

// Values of SASL.Mechanism. MechanismPlain sends the password unencrypted, so use it only with TLS.
const (
	MechanismPlain       = "plain"
	MechanismScramSHA256 = "scram-sha-256"
	MechanismScramSHA512 = "scram-sha-512"
)

// LogValue implements slog.LogValuer, without the password.
func (s SASL) LogValue() slog.Value {
	return slog.GroupValue(slog.String("mechanism", s.Mechanism), slog.String("user", s.User))
}

// String implements fmt.Stringer, without the password.
func (s SASL) String() string { return s.Mechanism + " as " + s.User }

// GoString implements fmt.GoStringer, without the password.
func (s SASL) GoString() string { return s.String() }

// Validate returns all mistakes in the configuration, joined, or nil.
func (c Config) Validate() error {
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf("kafka: "+format, args...))
		}
	}
	check(len(c.Brokers) > 0, "Brokers is required")
	for _, b := range c.Brokers {
		check(isAddress(b), "broker %q is not HOST:PORT", b)
	}
	check(c.Probe >= 0, "Probe must not be negative")
	check(c.Logger != nil, "Logger is required")
	switch c.SASL.Mechanism {
	case "":
		check(c.SASL == SASL{}, "SASL needs a Mechanism")
	case MechanismPlain, MechanismScramSHA256, MechanismScramSHA512:
		check(c.SASL.User != "" && c.SASL.Password != "", "SASL needs User and Password")
	default:
		check(false, "SASL mechanism %q is not one of %s, %s, %s", c.SASL.Mechanism, MechanismPlain, MechanismScramSHA256, MechanismScramSHA512)
	}
	return errors.Join(errs...)
}

func isAddress(text string) bool {
	host, port, err := net.SplitHostPort(text)
	if err != nil || host == "" {
		return false
	}
	n, err := strconv.Atoi(port)
	return err == nil && n >= 1 && n <= 65535
}

// maxTopicLen is the longest name of a topic that brokers accept, in bytes.
const maxTopicLen = 249

// checkTopic returns an error if brokers do not accept the name for a topic.
func checkTopic(field, name string) error {
	invalid := func(r rune) bool {
		return !('a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || strings.ContainsRune("._-", r))
	}
	if name == "" || len(name) > maxTopicLen || name == "." || name == ".." || strings.ContainsFunc(name, invalid) {
		return fmt.Errorf("kafka: %s %q is not 1 to %d of A-Z a-z 0-9 . _ -", field, name, maxTopicLen)
	}
	return nil
}

// ClientOptions returns the options of a client for these brokers. Programs can use them to read or
// write topics of their own. The configuration must be valid.
func (c Config) ClientOptions() []kgo.Opt {
	opts := []kgo.Opt{
		kgo.SeedBrokers(c.Brokers...),
		kgo.ClientID(cmp.Or(c.ClientID, "parlor")),
		kgo.DialTimeout(dialTimeout),
		// Brokers may create missing topics, if their configuration allows it.
		kgo.AllowAutoTopicCreation(),
		// Brokers get no metrics about the client.
		kgo.DisableClientMetrics(),
	}
	if c.TLS != nil {
		opts = append(opts, kgo.DialTLSConfig(c.TLS.Clone()))
	}
	switch s := c.SASL; s.Mechanism {
	case MechanismPlain:
		opts = append(opts, kgo.SASL(plain.Auth{User: s.User, Pass: s.Password}.AsMechanism()))
	case MechanismScramSHA256:
		opts = append(opts, kgo.SASL(scram.Auth{User: s.User, Pass: s.Password}.AsSha256Mechanism()))
	case MechanismScramSHA512:
		opts = append(opts, kgo.SASL(scram.Auth{User: s.User, Pass: s.Password}.AsSha512Mechanism()))
	}
	return opts
}

// DefaultGroup is the consumer group if ConsumerConfig.Group is empty.
const DefaultGroup = "parlor"

// DefaultPublishTimeout is the timeout of one attempt to publish if
// ConsumerConfig.PublishTimeout is 0.
const DefaultPublishTimeout = 10 * time.Second

// DefaultPatience is an earlier name of DefaultPublishTimeout.
//
// Deprecated: use [DefaultPublishTimeout].
const DefaultPatience = DefaultPublishTimeout

// ConsumerConfig configures a Consumer.
type ConsumerConfig struct {
	Config
	Topic    string // the topic to read
	Group    string // consumers of one group share the partitions of the topic; empty: DefaultGroup
	Produced string // the topic that a Producer writes to, which must be another one; may be empty

	// Publish publishes to a room, as actors.System does. It is required. It is called from many
	// goroutines, and has to return soon after its context has ended.
	Publish func(context.Context, actors.Publication) (actors.Receipt, error)

	PublishTimeout time.Duration // timeout of one call of Publish; 0: DefaultPublishTimeout
	// Patience is an earlier name of PublishTimeout. It is used if that is 0.
	//
	// Deprecated: use PublishTimeout.
	Patience time.Duration
}

// Validate returns all mistakes in the configuration, joined, or nil.
func (c ConsumerConfig) Validate() error {
	errs := []error{c.Config.Validate(), checkTopic("Topic", c.Topic)}
	if c.Produced != "" && c.Produced == c.Topic {
		errs = append(errs, errors.New("kafka: the consumer must not read the topic that the producer writes: messages would loop forever"))
	}
	if c.Publish == nil {
		errs = append(errs, errors.New("kafka: Publish is required"))
	}
	if cmp.Or(c.PublishTimeout, c.Patience) < 0 {
		errs = append(errs, errors.New("kafka: PublishTimeout must not be negative"))
	}
	return errors.Join(errs...)
}

// Defaults of ProducerConfig.
const (
	DefaultDelivery      = 30 * time.Second
	DefaultBufferRecords = 16 << 10
	DefaultBufferBytes   = 32 << 20
)

// ProducerConfig configures a Producer.
type ProducerConfig struct {
	Config
	Topic string // the topic for all messages

	Delivery      time.Duration // timeout of a delivery; 0: DefaultDelivery
	BufferRecords int           // how many messages may be in progress; 0: DefaultBufferRecords
	BufferBytes   int           // size of these messages and their headers; 0: DefaultBufferBytes
}

// Validate returns all mistakes in the configuration, joined, or nil.
func (c ProducerConfig) Validate() error {
	errs := []error{c.Config.Validate(), checkTopic("Topic", c.Topic)}
	if c.Delivery < 0 || c.BufferRecords < 0 || c.BufferBytes < 0 {
		errs = append(errs, errors.New("kafka: Delivery, BufferRecords and BufferBytes must not be negative"))
	}
	return errors.Join(errs...)
}

// TLSFiles returns the configuration for connecting to brokers over TLS, from PEM files. The
// authorities in caFile must have signed the certificates of the brokers. If caFile is empty, the
// authorities of the system are used. If the client needs a certificate, too, it is in certFile and
// its key in keyFile.
func TLSFiles(caFile, certFile, keyFile string) (*tls.Config, error) {
	cfg := &tls.Config{MinVersion: tls.VersionTLS12}
	if caFile != "" {
		text, err := os.ReadFile(caFile)
		if err != nil {
			return nil, fmt.Errorf("kafka: authorities: %w", err)
		}
		cfg.RootCAs = x509.NewCertPool()
		if !cfg.RootCAs.AppendCertsFromPEM(textfile.PEM(text)) {
			return nil, fmt.Errorf("kafka: authorities: no certificate in %s", caFile)
		}
	}
	if (certFile == "") != (keyFile == "") {
		return nil, errors.New("kafka: a certificate and its key go together")
	}
	if certFile != "" {
		cert, err := os.ReadFile(certFile)
		if err != nil {
			return nil, fmt.Errorf("kafka: certificate: %w", err)
		}
		key, err := os.ReadFile(keyFile)
		if err != nil {
			return nil, fmt.Errorf("kafka: key of the certificate: %w", err)
		}
		pair, err := tls.X509KeyPair(textfile.PEM(cert), textfile.PEM(key))
		if err != nil {
			return nil, fmt.Errorf("kafka: certificate in %s with the key in %s: %w", certFile, keyFile, err)
		}
		cfg.Certificates = []tls.Certificate{pair}
	}
	return cfg, nil
}
