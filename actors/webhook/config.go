package webhook

import (
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"time"
)

// Config configures a Sink. URL and Keys are required.
type Config struct {
	URL     string        // http or https; redirects are not followed
	Keys    [][]byte      // for the signatures; each has at least MinKey bytes; see Sink.SetKeys
	Key     []byte        // Deprecated: one key; use Keys.
	Timeout time.Duration // of one request with its answer; 0 for DefaultTimeout
	Logger  *slog.Logger  // logs when deliveries begin to fail and when they work again; may be nil
}

const (
	// MinKey is the shortest length of a key, in bytes.
	MinKey = 32
	// MaxKeys is how many keys there may be.
	MaxKeys = 8
	// DefaultTimeout is the timeout of a request if Config.Timeout is 0.
	DefaultTimeout = 30 * time.Second

	maxRequests = 16   // requests at the same time
	maxQueued   = 1024 // deliveries that wait until one of them has ended
)

// Validate returns all mistakes in the configuration, joined, or nil. The error contains no part of
// the URL, which may contain a secret.
func (c Config) Validate() error {
	var errs []error
	if u, err := url.Parse(c.URL); err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		errs = append(errs, errors.New("webhook: the URL must begin with http:// or https://"))
	}
	if err := checkKeys(c.keys()); err != nil {
		errs = append(errs, err)
	}
	if c.Timeout < 0 {
		errs = append(errs, errors.New("webhook: the timeout must not be negative"))
	}
	return errors.Join(errs...)
}

// keys returns Keys or, if there are none, the deprecated Key.
func (c Config) keys() [][]byte {
	if len(c.Keys) == 0 && c.Key != nil {
		return [][]byte{c.Key}
	}
	return c.Keys
}

func checkKeys(keys [][]byte) error {
	if len(keys) == 0 || len(keys) > MaxKeys {
		return fmt.Errorf("webhook: %d keys, not 1 to %d", len(keys), MaxKeys)
	}
	for _, key := range keys {
		if len(key) < MinKey {
			return fmt.Errorf("webhook: a key has %d bytes, and needs at least %d", len(key), MinKey)
		}
	}
	return nil
}
