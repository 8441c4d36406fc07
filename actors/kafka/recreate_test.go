package kafka_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/parlor-sse/parlor/actors/kafka"
)

// recreateTopic deletes a topic and creates one with the same name and this number of partitions.
func recreateTopic(t *testing.T, broker *kfake.Cluster, topic string, partitions int32) {
	t.Helper()
	if err := broker.DeleteTopic(topic); err != nil {
		t.Fatal(err)
	}
	if err := broker.CreateTopic(topic, partitions, nil); err != nil {
		t.Fatal(err)
	}
}

// shortTimeout sets a short timeout for deliveries, so that several can fail during a test.
func shortTimeout(c *kafka.ProducerConfig) { c.Delivery = time.Second }

// TestProduceToRecreatedTopic checks that rooms can deliver to a topic that was deleted and created again with
// fewer partitions.
func TestProduceToRecreatedTopic(t *testing.T) {
	t.Parallel()
	broker := brokers(t, kfake.SeedTopics(3, "out"))
	cfg := config(t, broker.ListenAddrs()...)
	p := produce(t, cfg, shortTimeout)
	const rooms = 10
	each := func(list func(name string)) {
		var work sync.WaitGroup
		for n := range rooms {
			work.Go(func() { list(fmt.Sprintf("r%d", n)) })
		}
		work.Wait()
	}
	each(func(name string) { deliverWithRetries(t, p, room(name), messages(1, 3)) })
	recreateTopic(t, broker, "out", 2)
	each(func(name string) {
		deliverWithRetries(t, p, room(name), messages(1, 3))
		deliverWithRetries(t, p, room(name), messages(4, 6))
	})
	wantInOrder(t, read(t, cfg, "out", 6*rooms), rooms, 6)
}

// TestOversizeInRecreatedTopic checks the same for messages that are too large for the topic.
func TestOversizeInRecreatedTopic(t *testing.T) {
	t.Parallel()
	broker := brokers(t, kfake.SeedTopics(1, "out"), kfake.BrokerConfigs(map[string]string{"message.max.bytes": "1000"}))
	cfg := config(t, broker.ListenAddrs()...)
	p := produce(t, cfg, shortTimeout)
	large := messages(1, 1)
	large[0].Data = fmt.Appendf(nil, `{"n":%q}`, incompressible(3000))
	deliverWithRetries(t, p, room("a"), large)
	recreateTopic(t, broker, "out", 1)
	deliverWithRetries(t, p, room("a"), large)
	for _, r := range read(t, cfg, "out", 1) {
		if why, _ := header(r, kafka.HeaderError); why != kafka.ErrorTooLarge {
			t.Errorf("%s has error %q", r.Key, why)
		}
	}
}

// TestConsumeRecreatedTopic checks that a Consumer continues with a topic that was deleted and created again.
func TestConsumeRecreatedTopic(t *testing.T) {
	t.Parallel()
	broker := brokers(t, kfake.SeedTopics(2, "in"))
	cfg := config(t, broker.ListenAddrs()...)
	system := rooms(t)
	c := consume(t, cfg, system.Publish)
	defer closed(t, c)
	write(t, cfg, numbered("a", 1, 20)...)
	wantNumbered(t, system, 20, "a")
	recreateTopic(t, broker, "in", 1)
	write(t, cfg, numbered("a", 21, 40)...)
	wantNumbered(t, system, 40, "a")
}
