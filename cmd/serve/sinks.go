package serve

import (
	"context"
	"fmt"
	"io/fs"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/kafka"
	"github.com/parlor-sse/parlor/actors/webhook"
	"github.com/parlor-sse/parlor/cluster/secretfile"
	"github.com/parlor-sse/parlor/httpfront"
)

// flushTimeout is how long a stopping node waits for messages to Kafka. The next owner of a room
// delivers the rest.
const flushTimeout = 5 * time.Second

// loadKafka reads the files for the connection to Kafka.
func (s *sinkConfig) loadKafka() (err error) {
	s.kafka = kafka.Config{Brokers: s.brokers}
	if s.kafkaTLS {
		if s.kafka.TLS, err = kafka.TLSFiles(s.kafkaCA, s.kafkaCert, s.kafkaKey); err != nil {
			return refuse("kafka-tls", "%v", err)
		}
	}
	if s.sasl != "" {
		secrets, err := readSecrets("kafka-password-file", s.passwordFile, 1, func(content []byte) ([][]byte, error) {
			password, err := secretfile.Secret(content) // it may have any form
			return [][]byte{password}, err
		})
		if err != nil {
			return err
		}
		s.kafka.SASL = kafka.SASL{Mechanism: s.sasl, User: s.kafkaUser, Password: string(secrets[0])}
	}
	return nil
}

// readHookKeys reads the keys that sign webhooks, one a line.
func (s *sinkConfig) readHookKeys() ([][]byte, error) {
	return readSecrets("webhook-key-file", s.webhookKeyFile, webhook.MinKey, func(content []byte) ([][]byte, error) {
		return secretfile.SigningKeys(content, webhook.MinKey)
	})
}

// openSinks opens the connections to Kafka and the webhook.
func (n *Node) openSinks(context.Context) error {
	s := &n.cfg.sinks
	s.kafka.Logger, s.kafka.Registerer = n.log, n.registry
	if len(s.brokers) > 0 && s.topic == "" && s.consume == "" {
		n.log.Warn("kafka-brokers has no effect yet: set kafka-topic or kafka-consume")
	}
	if s.topic != "" {
		producer, err := kafka.OpenProducer(kafka.ProducerConfig{Config: s.kafka, Topic: s.topic})
		if err != nil {
			return fmt.Errorf("kafka: %w", err)
		}
		n.onClose(func() { n.closeKafka(producer.Close) })
		n.producer = producer
	}
	if s.webhook != "" {
		hooks, err := webhook.Open(webhook.Config{URL: s.webhook, Keys: s.hookKeys, Logger: n.log})
		if err != nil {
			return err
		}
		n.onClose(hooks.Close)
		n.hooks = hooks
	}
	return nil
}

func (n *Node) closeKafka(flush func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.Background(), flushTimeout)
	defer cancel()
	if err := flush(ctx); err != nil {
		n.log.Warn("kafka not closed cleanly", "err", err)
	}
}

// withSinks adds the sinks to the configuration of the rooms.
func (n *Node) withSinks(cfg *actors.Config) {
	if n.producer != nil {
		cfg.Sink = n.producer
	}
	if n.hooks != nil {
		cfg.Hooks, cfg.HookJoins = n.hooks, n.cfg.sinks.webhookJoins
	}
	cfg.SinkBytes = int64(n.cfg.sinks.bytes)
}

// openConsumer starts publishing records from Kafka. It is closed before the rooms.
func (n *Node) openConsumer(context.Context) error {
	s := &n.cfg.sinks
	if s.consume == "" {
		return nil
	}
	consumer, err := kafka.OpenConsumer(kafka.ConsumerConfig{
		Config: s.kafka, Topic: s.consume, Group: s.group, Produced: s.topic, Publish: n.rooms.Publish,
	})
	if err != nil {
		return fmt.Errorf("kafka: %w", err)
	}
	n.onClose(func() { n.closeKafka(consumer.Close) })
	n.consumer = consumer
	return nil
}

// Kafka returns the node's configuration for Kafka, for the program's own clients, and the topic of
// messages, which may be empty. It reports false if the node does not use Kafka. The configuration
// has no Registerer, because the metrics of the program's clients would conflict with those of the
// node.
func (n *Node) Kafka() (cfg kafka.Config, topic string, ok bool) {
	cfg = n.cfg.sinks.kafka
	cfg.Registerer = nil
	return cfg, n.cfg.sinks.topic, len(cfg.Brokers) > 0
}

// kafkaStatus returns the state of the connections to Kafka.
func (n *Node) kafkaStatus() httpfront.KafkaStatus {
	return httpfront.KafkaStatus{
		Producer: n.producer != nil && n.producer.Connected(),
		Consumer: n.consumer != nil && n.consumer.Connected(),
	}
}

const (
	// maxSecret is the maximum length of a secret in a file, in bytes.
	maxSecret = 4 << 10
	// maxSecretFile is the maximum size of the file, in bytes.
	maxSecretFile = 64 << 10
)

// readSecrets reads the secrets in a file with the function parse. Each must have at least that
// many bytes. The file must not be readable for others, as secretfile.Closed checks it.
func readSecrets(key, file string, least int, parse func(content []byte) ([][]byte, error)) ([][]byte, error) {
	var known fs.FileInfo
	content, err := secretfile.Read(file, maxSecretFile, func(info fs.FileInfo) error {
		known = info
		return nil
	})
	if err != nil {
		return nil, refuse(key, "can't use %s: %v", file, err)
	}
	// Check the mode last: it does not matter for a file without a secret.
	secrets, err := parse(content)
	if err == nil {
		err = secretfile.Closed(known)
	}
	if err != nil {
		return nil, refuse(key, "can't use %s: %v", file, err)
	}
	for _, secret := range secrets {
		if len(secret) < least || len(secret) > maxSecret {
			return nil, refuse(key, "the secret in %s has %d bytes, but needs %d to %d", file, len(secret), least, maxSecret)
		}
	}
	return secrets, nil
}
