package peers

import (
	"fmt"

	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// hubMessage converts a message from a hub to a room, to send it.
func hubMessage(room persistence.RoomKey, msg any) *rpc.FromHub {
	f := &rpc.FromHub{Room: rpc.KeyOf(room)}
	switch m := msg.(type) {
	case hub.Attach:
		f.Kind = &rpc.FromHub_Attach{Attach: &rpc.Attach{Number: m.Number, Have: rpc.PositionOf(m.Have), Known: m.Known}}
	case hub.Detach:
		f.Kind = &rpc.FromHub_Detach{Detach: &rpc.Detach{}}
	case hub.StreamChanges:
		joins := make([]*rpc.Subscriber, len(m.Joins))
		for i, l := range m.Joins {
			joins[i] = rpc.NewcomerOf(&hub.Person{Listener: *l})
		}
		f.Kind = &rpc.FromHub_Streams{Streams: &rpc.StreamChanges{
			Joins: joins, Leaves: m.Leaves, All: m.All, Watch: m.Watch, List: m.List,
		}}
	default:
		panic(fmt.Sprintf("peers: no hub sends %T", msg))
	}
	return f
}

// readHub returns a message from a hub at another node to a room, or nil if only newer versions
// know it.
func readHub(node string, link uint64, f *rpc.FromHub) any {
	switch k := f.Kind.(type) {
	case *rpc.FromHub_Attach:
		a := k.Attach
		return hub.Attach{Node: node, Link: link, Number: a.Number, Have: a.Have.Position(), Known: a.Known}
	case *rpc.FromHub_Detach:
		return hub.Detach{Node: node, Link: link}
	case *rpc.FromHub_Streams:
		s := k.Streams
		joins := make([]*hub.Listener, len(s.Joins))
		for i, p := range rpc.People(s.Joins) {
			joins[i] = &p.Listener
		}
		return hub.StreamChanges{Node: node, Link: link, Joins: joins, Leaves: s.Leaves, All: s.All, Watch: s.Watch, List: s.List}
	}
	return nil
}

// ownerMessage converts a message from a room to hubs, to send it.
func ownerMessage(room persistence.RoomKey, msg any) *rpc.FromOwner {
	o := &rpc.FromOwner{Room: rpc.KeyOf(room)}
	switch m := msg.(type) {
	case hub.Messages:
		o.Kind = &rpc.FromOwner_Messages{Messages: &rpc.Messages{Records: rpc.RecordsOf(m)}}
	case hub.Transient:
		o.Kind = &rpc.FromOwner_Transient{Transient: &rpc.Transient{Event: m.Event, Data: m.Data, To: recipientsOf(m.To)}}
	case hub.State:
		o.Kind = &rpc.FromOwner_Attached{Attached: &rpc.Attached{
			Number: m.Number, Lineage: rpc.LineageOf(m.Lineage), Past: m.Past, Last: rpc.PositionOf(m.Last), History: rpc.RecordsOf(m.History),
		}}
	case hub.CloseStreams:
		o.Kind = &rpc.FromOwner_Close{Close: &rpc.CloseStreams{To: recipientsOf(m.To), Replaced: m.Replaced, By: m.By, Reason: m.Reason, Message: m.Message}}
	case hub.Presence:
		o.Kind = &rpc.FromOwner_Presence{Presence: &rpc.Presence{
			Change: rpc.Presence_Change(m.Change), Subscribers: rpc.SubscribersOf(m.People), Count: int64(m.Count), More: m.More,
		}}
	case hub.Erase:
		o.Kind = &rpc.FromOwner_Erase{Erase: &rpc.Erase{Through: m.Through, Seqs: m.Seqs}}
	case hub.Lost:
		o.Kind = &rpc.FromOwner_Lost{Lost: &rpc.Lost{}}
	default:
		panic(fmt.Sprintf("peers: no room sends %T", msg))
	}
	return o
}

// readOwner returns a message from a room at another node to the hub here, or nil if only newer
// versions know it.
func readOwner(node string, o *rpc.FromOwner) any {
	switch k := o.Kind.(type) {
	case *rpc.FromOwner_Messages:
		return hub.Messages(rpc.Records(k.Messages.Records))
	case *rpc.FromOwner_Transient:
		to := recipientsIn(node, k.Transient.To)
		if to.Everybody() && k.Transient.To != nil { // only newer versions know whom it is for
			return nil
		}
		return hub.Transient{Event: k.Transient.Event, Data: k.Transient.Data, To: to}
	case *rpc.FromOwner_Attached:
		m := k.Attached
		return hub.State{
			Number: m.Number, Lineage: rpc.Lineage(m.Lineage), Past: m.Past, Last: m.Last.Position(), History: rpc.Records(m.History),
		}
	case *rpc.FromOwner_Close:
		c := k.Close
		return hub.CloseStreams{To: recipientsIn(node, c.To), Replaced: c.Replaced, By: c.By, Reason: c.Reason, Message: c.Message}
	case *rpc.FromOwner_Presence:
		m := k.Presence
		return hub.Presence{Change: hub.Change(m.Change), People: rpc.People(m.Subscribers), Count: int(m.Count), More: m.More}
	case *rpc.FromOwner_Erase:
		return hub.Erase{Through: k.Erase.Through, Seqs: k.Erase.Seqs}
	case *rpc.FromOwner_Lost:
		return hub.Lost{}
	}
	return nil
}

func recipientsOf(t hub.Target) *rpc.Recipients {
	switch {
	case t.Everybody():
		return nil
	case t.Others:
		return &rpc.Recipients{AllBut: t.Stream, AllButAt: t.Node}
	}
	return &rpc.Recipients{Client: t.Client, User: t.User, Stream: t.Stream}
}

func recipientsIn(node string, m *rpc.Recipients) hub.Target {
	switch {
	case m.GetStream() != 0:
		return hub.Target{Node: node, Stream: m.Stream}
	case m.GetAllBut() != 0:
		return hub.Target{Node: m.AllButAt, Stream: m.AllBut, Others: true}
	}
	return hub.Target{Client: m.GetClient(), User: m.GetUser()}
}
