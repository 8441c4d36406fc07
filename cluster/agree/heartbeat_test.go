package agree

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestHeartbeatsWaitForTheTick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		paced, start := pacedTransport{interval: 200 * time.Millisecond}, time.Now()
		heartbeat, entry := new(raft.AppendEntriesRequest), &raft.AppendEntriesRequest{Entries: []*raft.Log{{}}}
		for _, step := range []struct {
			what        string
			to          raft.ServerID
			message     *raft.AppendEntriesRequest
			ready, want int64 // milliseconds
		}{
			{"the first heartbeat", "a", heartbeat, 10, 10},
			{"the second", "a", heartbeat, 100, 200},
			{"an entry", "a", entry, 210, 210},
			{"a heartbeat to another server", "b", heartbeat, 220, 220},
			{"a heartbeat after a slow answer", "a", heartbeat, 470, 470},
			{"the one after that", "a", heartbeat, 550, 600},
		} {
			time.Sleep(time.Duration(step.ready)*time.Millisecond - time.Since(start))
			paced.pace(step.to, step.message)
			if sent := time.Since(start).Milliseconds(); sent != step.want {
				t.Errorf("%s was sent after %d ms, want %d", step.what, sent, step.want)
			}
		}
	})
}
