package peers

import (
	"maps"
	"testing"
	"testing/synctest"
	"time"
)

func TestRelays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now, before := time.Now(), time.Now().Add(-contactWithin)
		p := &Peers{contacts: map[string]*contact{
			"relay":         {mutual: now, answers: true, reaches: []string{"direct", "new", "lost", "never reached"}},
			"direct":        {mutual: now, answers: true},
			"new":           {mutual: now},
			"lost":          {mutual: before, answers: true},
			"never reached": {mutual: before},
			"dead":          {mutual: before, answers: true},
		}}
		want := map[string]string{"lost": "relay", "never reached": "relay"}
		if got := p.findRelaysLocked([]string{"direct", "relay"}); !maps.Equal(got, want) {
			t.Errorf("relays are %v, want %v", got, want)
		}
	})
}
