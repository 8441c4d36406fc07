package serve

import (
	"context"
	"time"

	"github.com/parlor-sse/parlor/cluster/gossip"
)

const (
	// refreshInterval is how often the files with keys and certificates are read again.
	refreshInterval = time.Minute
	// expirySoon is how long before its end the log warns about a certificate.
	expirySoon = 14 * 24 * time.Hour
)

// maintain reads replaced keys and certificates from their files, and logs warnings about
// certificates that expire and about plain text, until ctx ends.
func (n *Node) maintain(ctx context.Context) {
	plain := n.cluster != nil && n.cfg.identity == nil
	if plain {
		n.log.Warn(plainText)
	}
	n.cfg.access.logSkipped(n.log)
	for minute, tick := 1, time.Tick(refreshInterval); next(ctx.Done(), tick); minute++ {
		if plain && n.cfg.insecure && minute%60 == 0 {
			n.log.Warn(plainText)
		}
		n.refreshKeys()
	}
}

// next waits for a tick, and reports false if done is closed first.
func next(done <-chan struct{}, tick <-chan time.Time) bool {
	select {
	case <-done:
		return false
	case <-tick:
		return true
	}
}

const plainText = "the nodes of this cluster do not encrypt or authenticate each other; parlor cert makes the keys for that"

// refreshKeys reads all files with keys and certificates again.
func (n *Node) refreshKeys() {
	warn := func(err error, message string) {
		if err != nil {
			n.log.Warn(message, "err", err)
		}
	}
	if id := n.cfg.identity; id != nil {
		warn(id.Refresh(), "can't use the new cluster certificate, so the old one stays in use")
		if left := time.Until(id.NotAfter()); left < expirySoon && oncePerDay(left) {
			n.log.Warn("the cluster certificate expires soon", "left", left.Round(time.Minute))
		}
	}
	if n.cfg.gossipKeyFile != "" {
		keys, err := gossip.ReadKeys(n.cfg.gossipKeyFile)
		if err == nil {
			err = n.cluster.SetKeys(keys)
		}
		warn(err, "can't use the new gossip keys, so the old ones stay in use")
	}
	if n.cfg.access.tokens != nil {
		warn(n.cfg.access.refresh(n.log), "can't use the new keys for tokens, so the old ones stay in use")
	}
	if n.hooks != nil {
		keys, err := n.cfg.sinks.readHookKeys()
		if err == nil {
			err = n.hooks.SetKeys(keys)
		}
		warn(err, "can't use the new webhook keys, so the old ones stay in use")
	}
	if c := n.cfg.certificate; c != nil {
		warn(c.refresh(), "can't use the new certificate in --tls-cert, so the old one stays in use")
		if left := c.left(); left < c.renewal() && oncePerDay(left) {
			n.log.Warn("the certificate in --tls-cert expires soon: renew it", "left", left.Round(time.Minute))
		}
	}
}

// oncePerDay reports true once a day, when a whole number of days is left.
func oncePerDay(left time.Duration) bool { return left%(24*time.Hour) < refreshInterval }
