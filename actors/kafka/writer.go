package kafka

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// replaceEvery is how old a client must be before it is replaced. This limits how many clients are
// created if brokers refuse each of them.
const replaceEvery = time.Second

// writer has the client that writes to a topic, and replaces it when it can no longer do so. There
// are two reasons. If the topic is deleted and created again, the client does not write to the new
// topic. And if brokers have refused to give the client a producer id, it does not ask again.
//
// A new client gets a new producer id. Otherwise brokers could mistake its first records for copies
// of records from the old client.
type writer struct {
	// Static after newWriter.
	opts []kgo.Opt
	log  *slog.Logger

	mu     sync.Mutex
	client *kgo.Client // guarded by mu
	since  time.Time   // guarded by mu; when the client was created
	closed bool        // guarded by mu
}

func newWriter(opts []kgo.Opt, log *slog.Logger) (*writer, error) {
	client, err := kgo.NewClient(opts...)
	if err != nil {
		return nil, err
	}
	return &writer{opts: opts, log: log, client: client, since: time.Now()}, nil
}

// get returns the current client.
func (w *writer) get() *kgo.Client {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.client
}

// isFatal reports whether a record may have failed because its client can no longer write, and not
// because of the record itself.
func isFatal(err error) bool {
	var refusal *kerr.Error
	switch {
	case errors.Is(err, kerr.MessageTooLarge):
		return false
	case errors.Is(err, kerr.UnknownTopicID):
		return true
	}
	return errors.As(err, &refusal) && !refusal.Retriable
}

// replaceIfBroken is called after a client has failed with a fatal error. If the client can no longer
// write, it replaces and closes it, and its records in progress fail. Callbacks of a client must
// not call it, because it may close the client.
func (w *writer) replaceIfBroken(ctx context.Context, client *kgo.Client, err error) {
	recreated := errors.Is(err, kerr.UnknownTopicID)
	if !recreated {
		if _, _, err := client.ProducerID(ctx); !isFatal(err) {
			return
		}
	}
	if !w.swap(client) {
		return
	}
	client.Close()
	if recreated {
		w.log.Warn("the topic was deleted and created again: messages go to the new one")
	}
}

// swap replaces the client old, unless that was done before or old is too young, and reports
// whether it did. The caller then has to close old.
func (w *writer) swap(old *kgo.Client) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed || w.client != old || time.Since(w.since) < replaceEvery {
		return false
	}
	client, err := kgo.NewClient(w.opts...)
	if err != nil { // unlikely, because the same options worked before
		w.log.Error("can't create a new client", "err", err)
		return false
	}
	w.client, w.since = client, time.Now()
	return true
}

// Ping asks whether a broker answers.
func (w *writer) Ping(ctx context.Context) error { return w.get().Ping(ctx) }

// close closes the client. Its records in progress fail, and so do all later ones.
func (w *writer) close() {
	w.mu.Lock()
	w.closed = true
	client := w.client
	w.mu.Unlock()
	client.Close()
}
