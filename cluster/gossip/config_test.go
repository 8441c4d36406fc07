package gossip_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster/gossip"
)

func TestValidate(t *testing.T) {
	tests := []struct {
		name   string
		change func(*gossip.Config)
		says   string // nothing for a configuration that is right
	}{
		{"right", func(*gossip.Config) {}, ""},
		{"no name", func(c *gossip.Config) { c.Name = "" }, "Name"},
		{"a long name", func(c *gossip.Config) { c.Name = strings.Repeat("n", gossip.MaxName+1) }, "Name"},
		{"a name with a line feed", func(c *gossip.Config) { c.Name = "a\nb" }, "Name"},
		{"no logger", func(c *gossip.Config) { c.Logger = nil }, "Logger"},
		{"no start", func(c *gossip.Config) { c.Meta.Started = 0 }, "Meta.Started"},
		{"long metadata", func(c *gossip.Config) { c.Meta.HTTP = strings.Repeat("h", gossip.MaxMeta) }, "Meta"},
		{"a long label", func(c *gossip.Config) { c.Label = strings.Repeat("l", 256) }, "Label"},
		{"a short key", func(c *gossip.Config) { c.Keys = [][]byte{make([]byte, 15)} }, "each of Keys"},
		{"too many keys", func(c *gossip.Config) { c.Keys = make([][]byte, gossip.MaxKeys+1) }, "Keys must be at most"},
		{"no bind", func(c *gossip.Config) { c.Bind = "" }, "Bind"},
		{"bind without port", func(c *gossip.Config) { c.Bind = "127.0.0.1" }, "Bind"},
		{"bind to a named port", func(c *gossip.Config) { c.Bind = ":http" }, "Bind"},
		{"advertise nothing", func(c *gossip.Config) { c.Advertise = ":7946" }, "Advertise"},
		{"a seed without port", func(c *gossip.Config) { c.Join = []string{"10.0.0.1"} }, "Join"},
		{"too many seeds", func(c *gossip.Config) { c.Join = make([]string, gossip.MaxSeeds+1) }, "Join must be at most"},
		{"no suspicion", func(c *gossip.Config) { c.SuspicionMult = 1 }, "SuspicionMult"},
		{"a negative interval", func(c *gossip.Config) { c.RejoinEvery = -1 }, "RejoinEvery"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			cfg := config("a", "127.0.0.1:7946")
			cfg.Logger = slog.New(slog.DiscardHandler)
			tt.change(&cfg)
			err := cfg.Validate()
			switch {
			case tt.says == "" && err != nil:
				t.Error(err)
			case tt.says != "" && (err == nil || !strings.Contains(err.Error(), "gossip: "+tt.says)):
				t.Errorf("got %v", err)
			}
		})
	}
}
