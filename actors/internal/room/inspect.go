package room

import (
	"strings"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// Limits of one answer to InspectRoom.
const (
	maxInspected      = 1000    // values
	maxInspectedBytes = 1 << 20 // of their keys and values; one value is always shown
)

// inspect shows a developer what the room has. It does not need the room's code, which may be the part
// that fails.
func (r *room) inspect(q *rpc.InspectRoom) *rpc.Inspection {
	storage := r.run.currentStorage()
	in := &rpc.Inspection{
		Description: r.awake.Describe(r.cfg.Node), Subscribers: r.listSubscribers(), Held: int64(len(r.held)), Calls: r.run.calling.Load(),
	}
	first, bytes := userPrefix+q.Prefix, 0
	if q.After != "" {
		first = max(first, userPrefix+q.After+"\x00")
	}
	storage.Ascend(first, func(it persistence.Item) bool {
		if !strings.HasPrefix(it.Key, userPrefix+q.Prefix) {
			return false
		}
		bytes += len(it.Key) + len(it.Value)
		if in.More = len(in.Values) > 0 && (len(in.Values) >= int(min(q.Limit, maxInspected)) || bytes > maxInspectedBytes); !in.More {
			in.Values = append(in.Values, &rpc.Item{Key: it.Key[len(userPrefix):], Value: it.Value})
		}
		return !in.More
	})
	for name, a := range (&Turn{storage: storage, alarm: r.stored.alarm}).alarms() {
		if name != workAlarm {
			in.Alarms = append(in.Alarms, &rpc.NamedAlarm{Name: name, At: a.At, Every: a.Every, Retry: a.Retry})
		}
	}
	eachItem(storage, workPrefix, func(name string, _ []byte) bool {
		in.Work = append(in.Work, &rpc.NamedWork{Name: name, Running: r.working[name] != nil && r.working[name].ctx.Err() == nil})
		return true
	})
	return in
}
