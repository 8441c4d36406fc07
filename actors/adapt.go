package actors

import (
	"net/http"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/actors/internal/room"
	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// limits returns the limits of this package for package room.
func (c *Config) limits() room.Limits {
	return room.Limits{
		Message: c.MaxMessage, Events: MaxBroadcasts, Calls: MaxCalls, CallChain: MaxCallChain, Answer: MaxAnswer, Header: MaxHeader,
		Remembered: MaxRemembered, Held: MaxHeld, AlarmRetries: MaxAlarmRetries, Alarms: MaxAlarms, Subscribers: MaxSubscribers, Work: MaxWork,
	}
}

// newBehaviour returns the methods of a new value for package room.
func (k *Kind) newBehaviour() (b room.Behaviour) {
	v := k.New()
	b.Stateless = k.stateless(v)
	if s, ok := v.(Starter); ok {
		b.Start = func(t *room.Turn) error { return roomError(s.Start(contextOf(t))) }
	}
	if c, ok := v.(BeforeConnecter); ok {
		b.BeforeConnect = func(t *room.Turn, s *room.Subscriber) error {
			return roomError(c.BeforeConnect(contextOf(t), newcomer(s)))
		}
	}
	if c, ok := v.(Connecter); ok {
		b.Connect = func(t *room.Turn, s *room.Subscriber) error {
			return roomError(c.Connect(contextOf(t), newcomer(s)))
		}
	}
	if d, ok := v.(Disconnecter); ok {
		b.Disconnect = func(t *room.Turn, s *room.Subscriber) error {
			return roomError(d.Disconnect(contextOf(t), subscriberWithData(s)))
		}
	}
	if p, ok := v.(Publisher); ok {
		b.Publish = func(t *room.Turn, m *room.Message) error { return roomError(publishTo(p, t, m)) }
	}
	if u, ok := v.(Updater); ok {
		b.Update = func(t *room.Turn) (any, error) {
			v, err := u.Update(contextOf(t))
			return v, roomError(err)
		}
	}
	if a, ok := v.(Alarmer); ok {
		b.Alarm = func(t *room.Turn, name string, at time.Time, retries int) error {
			return roomError(a.Alarm(contextOf(t), AlarmInfo{Name: name, Scheduled: at, RetryCount: retries}))
		}
	}
	if r, ok := v.(WorkResumer); ok {
		b.Resume = func(t *room.Turn, work string) error { return roomError(r.ResumeWork(contextOf(t), work)) }
	}
	if a, ok := v.(CallAnswerer); ok {
		b.Answered = func(t *room.Turn, c *rpc.Call, reply *rpc.Reply, err error) error {
			answer := CallAnswer{Name: c.Lasting, Room: c.Room.Key()}
			answer.Response, answer.Err = responseOf(reply, err)
			return roomError(a.CallAnswered(contextOf(t), answer))
		}
	}
	if f, ok := v.(Fetcher); ok {
		b.Fetch = func(t *room.Turn, w http.ResponseWriter, r *http.Request) error {
			ctx := contextOf(t)
			err := f.Fetch(ctx, w, r.WithContext(ctx))
			if failure := ctx.failure.Load(); err == nil && failure != nil {
				err = *failure
			}
			return roomError(err)
		}
	}
	return b
}

func contextOf(t *room.Turn) *Context { return &Context{Context: t.Context(), turn: t} }

// roomError returns an error of a behaviour for package room.
func roomError(err error) error {
	if no := refusalIn(err); no != nil {
		no = Refuse(no.Status, no.Code, no.Message)
		return &rpc.Refusal{Status: uint32(no.Status), Reason: no.Code, Message: no.Message}
	}
	return err
}

// publishTo shows a message to a behaviour.
func publishTo(p Publisher, t *room.Turn, m *room.Message) error {
	msg := Message{
		Event: m.Event, Data: m.Data, Client: m.Publish.Client, User: m.Publish.User, Key: m.Publish.Key,
		Publisher: m.Publish.Publisher, Address: m.Publish.Address,
	}
	if err := p.Publish(contextOf(t), &msg); err != nil {
		return err
	}
	if msg.Client != m.Publish.Client || msg.User != m.Publish.User {
		return errRecipient
	}
	if msg.Event == "" {
		msg.Event = DefaultEvent
	}
	m.Event, m.Data, m.Answer, m.Drop = msg.Event, msg.Data, msg.Answer, msg.Drop
	return nil
}

// Types of a HookEvent, and events of the records that have one.
const (
	HookOccupied = room.Occupied // its first stream opened
	HookVacated  = room.Vacated  // its last stream ended
	HookJoin     = room.Joined   // a stream opened
	HookLeave    = room.Left     // a stream ended
)

// HookEvent is what Config.Hooks gets, as JSON, in the data of a record. It is sent once for each
// stream that opens or ends, also if the room moves.
type HookEvent struct {
	Type            string      `json:"type"`
	Room            string      `json:"room"`
	Kind            string      `json:"kind"`
	DurableObjectID string      `json:"durableObjectId"`
	Subscriber      *Subscriber `json:"subscriber,omitempty"` // only of HookJoin and HookLeave
	Timestamp       string      `json:"timestamp"`
}

func hookEvent(name string, key persistence.RoomKey, who *hub.Person) ([]byte, error) {
	e := HookEvent{Type: name, Room: key.Name, Kind: key.Kind, DurableObjectID: key.ObjectID(), Timestamp: Timestamp(time.Now())}
	if who != nil {
		s := subscriberOf(who)
		e.Subscriber = &s
	}
	return room.Marshal(e, MaxBroadcast)
}
