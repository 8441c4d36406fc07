package httpfront

import (
	"testing"
	"time"
)

func TestDeprecatedPatienceSetsTheRoomTimeout(t *testing.T) {
	for name, change := range map[string]func(*Config){
		"the new name":                  func(c *Config) { c.RoomTimeout = 20 * time.Second },
		"the new name, without Default": func(c *Config) { *c = Config{RoomTimeout: 20 * time.Second} },
		"the old name":                  func(c *Config) { c.Patience *= 2 },
		"the old name, without Default": func(c *Config) { *c = Config{Patience: 20 * time.Second} },
	} {
		cfg := Default()
		change(&cfg)
		if got := cfg.roomTimeout(); got != 20*time.Second {
			t.Errorf("%s: the timeout is %v, want 20s", name, got)
		}
	}
}
