package serve

import (
	"context"
	"log/slog"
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
		logExpiry(n.log, time.Now(), id.NotAfter(), expirySoon, "the cluster certificate",
			"nodes can't connect to each other without it; write a new one to the same files, see parlor cert")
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
		logExpiry(n.log, time.Now(), c.current.Load().Leaf.NotAfter, c.renewal(), "the certificate in --tls-cert",
			"clients refuse to connect without it; write a new one to the same files")
	}
}

// logExpiry warns once a day about a certificate that ends soon, and logs an error once an hour after
// its end. It is called once in each refreshInterval.
func logExpiry(log *slog.Logger, now, end time.Time, soon time.Duration, which, remedy string) {
	switch left := end.Sub(now); {
	case left <= 0 && -left%time.Hour < refreshInterval:
		log.Error(which+" has expired", "at", end.UTC().Format(time.RFC3339), "remedy", remedy)
	case left > 0 && left < soon && left%(24*time.Hour) < refreshInterval:
		log.Warn(which+" expires soon", "left", left.Round(time.Minute), "remedy", remedy)
	}
}
