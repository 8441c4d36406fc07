package serve

import (
	"log/slog"
	"slices"

	"github.com/parlor-sse/parlor/httpfront"
	"github.com/parlor-sse/parlor/httpfront/auth"
	"github.com/parlor-sse/parlor/httpfront/ticket"
)

// hasKeys reports whether there are keys for tokens. Without keys, clients need no tokens.
func (a *access) hasKeys() bool { return len(a.jwtKeyFiles)+len(a.jwksFiles) > 0 }

// readKeys reads all key files. It returns the reason for each key that can't be used, and an error
// that has the name of the setting.
func (a *access) readKeys() (keys []auth.Key, skipped []error, err error) {
	for _, s := range []struct {
		key   string
		files []string
		read  func(path string) (keys []auth.Key, skipped []error, err error)
	}{
		{"jwt-key-file", a.jwtKeyFiles, auth.LoadKeyFile},
		{"jwks-file", a.jwksFiles, auth.LoadKeySet},
	} {
		for _, file := range s.files {
			more, left, err := s.read(file)
			if err != nil {
				return nil, nil, refuse(s.key, "%v", err)
			}
			keys, skipped = append(keys, more...), append(skipped, left...)
		}
	}
	return keys, skipped, nil
}

// refresh reads the key files again. After an error the old keys stay.
func (a *access) refresh(log *slog.Logger) error {
	keys, skipped, err := a.readKeys()
	if err != nil {
		return err
	}
	if !slices.EqualFunc(skipped, a.skippedKeys, func(x, y error) bool { return x.Error() == y.Error() }) {
		a.skippedKeys = skipped
		a.logSkipped(log)
	}
	return a.tokens.SetKeys(keys)
}

// logSkipped logs which keys are not used, and why.
func (a *access) logSkipped(log *slog.Logger) {
	for _, why := range a.skippedKeys {
		log.Warn("a key for tokens is not used", "why", why)
	}
}

// apply sets the configuration of the HTTP server.
func (a *access) apply(cfg *httpfront.Config) {
	cfg.Auth, cfg.OnePerUser, cfg.TrustedProxies = a.tokens, a.onePerUser, a.trustedProxies
	cfg.Anonymous = map[string]httpfront.Anonymous{
		anonymousNone: httpfront.AnonymousNone, anonymousSubscribe: httpfront.AnonymousSubscribe, anonymousAll: httpfront.AnonymousAll,
	}[a.anonymous]
	cfg.MaxStreamsPerToken, cfg.MaxStreamsPerRoom = a.streamsPerToken, a.streamsPerRoom
	cfg.PublishRate, cfg.RoomPublishRate = float64(a.publishRate), float64(a.roomPublishRate)
}

// withTickets stores tickets in rooms, unless the program has set other Tickets.
func (n *Node) withTickets(cfg *httpfront.Config) {
	if cfg.Auth != nil && cfg.Tickets == nil {
		cfg.Tickets = ticket.New(n.rooms)
	}
}
