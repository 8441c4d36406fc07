package rpc

import "github.com/parlor-sse/parlor/actors/internal/hub"

// SubscriberOf returns the message for who is behind a stream.
func SubscriberOf(p *hub.Person) *Subscriber {
	return &Subscriber{Id: p.ID, Client: p.Client, Since: p.Since, User: p.User, Node: p.Node}
}

// SubscribersOf returns the messages for who is behind streams.
func SubscribersOf(people []hub.Person) []*Subscriber { return convert(people, SubscriberOf) }

// People returns who is behind streams.
func People(list []*Subscriber) []hub.Person {
	return convert(list, func(m **Subscriber) hub.Person { return (*m).Person() })
}

// Person returns who is behind a stream.
func (m *Subscriber) Person() hub.Person {
	return hub.Person{Listener: hub.Listener{ID: m.GetId(), Client: m.GetClient(), User: m.GetUser(), Since: m.GetSince()}, Node: m.GetNode()}
}
