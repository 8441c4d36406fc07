package actors

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// InspectOptions choose the stored values of an Inspection.
type InspectOptions struct {
	Prefix string // of their keys
	After  string // only keys after this one; empty for all
	Limit  int    // how many, at most 1,000; 0 for 100. There are fewer if they exceed 1 MiB
}

// Inspection is what a developer sees of a room.
type Inspection struct {
	RoomInfo
	Replicas    []string     // the nodes that hold the room, the owner first
	Values      []Item       // what the room's code has stored, sorted by key
	MoreValues  bool         // there are more after these
	Alarms      []AlarmState // the earliest first
	Work        []WorkState  // sorted by name
	Held        int          // requests whose answers are held back
	Calls       int          // calls to other rooms that have no answer yet
	Subscribers []Subscriber // as System.Subscribers returns them
}

// AlarmState is an alarm that is set.
type AlarmState struct {
	Name       string // empty for the alarm of Storage.SetAlarm
	At         time.Time
	Every      time.Duration // 0 if it does not repeat
	RetryCount int           // how many calls for it have failed
}

// WorkState is work beside a room that is not finished.
type WorkState struct {
	Name    string
	Running bool // otherwise it waits for ResumeWork
}

// Inspect shows what a room has, whatever its code would allow. It does not start the code, and does not
// count as a use of the room. Errors are those of Subscribers, and ErrNotUpgraded.
func (s *System) Inspect(ctx context.Context, key persistence.RoomKey, o InspectOptions) (Inspection, error) {
	if !s.Upgraded() {
		return Inspection{}, ErrNotUpgraded
	}
	q := &rpc.InspectRoom{Prefix: o.Prefix, After: o.After, Limit: int64(cmp.Or(o.Limit, 100))}
	answer, err := s.read(ctx, &rpc.Request{Room: rpc.KeyOf(key), Kind: &rpc.Request_Inspect{Inspect: q}})
	if err != nil {
		return Inspection{}, err
	}
	m := answer.GetInspection()
	in := Inspection{
		RoomInfo: infoOf(key, m.GetDescription()), MoreValues: m.GetMore(), Held: int(m.GetHeld()), Calls: int(m.GetCalls()),
		Subscribers: subscribersOf(rpc.People(m.GetSubscribers().GetSubscribers())),
	}
	if sets := s.place.ReplicaSets(key); len(sets) > 0 {
		for _, member := range sets[len(sets)-1].Members {
			in.Replicas = append(in.Replicas, member.Node)
		}
	}
	for _, it := range m.GetValues() {
		in.Values = append(in.Values, Item{Key: it.Key, Value: slices.Clone(it.Value)})
	}
	for _, a := range m.GetAlarms() {
		every := time.Duration(a.Every) * time.Millisecond
		in.Alarms = append(in.Alarms, AlarmState{Name: a.Name, At: time.UnixMilli(a.At).UTC(), Every: every, RetryCount: int(a.Retry)})
	}
	slices.SortFunc(in.Alarms, func(a, b AlarmState) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Name, b.Name)) })
	for _, w := range m.GetWork() {
		in.Work = append(in.Work, WorkState{Name: w.Name, Running: w.Running})
	}
	return in, nil
}
