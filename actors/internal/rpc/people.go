package rpc

import (
	"time"

	"github.com/parlor-sse/parlor/actors/internal/hub"
)

// SubscriberOf returns the message for who is behind a stream.
func SubscriberOf(p *hub.Person) *Subscriber {
	return &Subscriber{Id: p.ID, Client: p.Client, Since: p.Since, User: p.User, Node: p.Node}
}

// detailsLast is how long after its start a stream is reported with its details. They may be large, and
// the room needs them only once.
const detailsLast = time.Minute

// NewcomerOf is SubscriberOf for a stream that the room's code may not have been told about.
func NewcomerOf(p *hub.Person) *Subscriber {
	m := SubscriberOf(p)
	if p.Details != nil && time.Since(time.UnixMilli(p.Since)) < detailsLast {
		m.Query, m.Claims = p.Details.Query, p.Details.Claims
	}
	return m
}

// SubscribersOf returns the messages for who is behind streams.
func SubscribersOf(people []hub.Person) []*Subscriber { return convert(people, SubscriberOf) }

// People returns who is behind streams.
func People(list []*Subscriber) []hub.Person {
	return convert(list, func(m **Subscriber) hub.Person { return (*m).Person() })
}

// Person returns who is behind a stream.
func (m *Subscriber) Person() hub.Person {
	p := hub.Person{Listener: hub.Listener{ID: m.GetId(), Client: m.GetClient(), User: m.GetUser(), Since: m.GetSince()}, Node: m.GetNode()}
	if m.GetQuery()+m.GetClaims() != "" {
		p.Details = &hub.Details{Query: m.Query, Claims: m.Claims}
	}
	return p
}
