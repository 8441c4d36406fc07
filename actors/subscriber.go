package actors

import (
	"encoding/json"
	"net/url"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/actors/internal/room"
)

// Subscriber says who has opened a stream.
type Subscriber struct {
	ID     string    `json:"id"`               // id of the stream, unique in the cluster
	Client string    `json:"client,omitempty"` // the id that the client has given with ?client=; may be empty
	User   string    `json:"user,omitempty"`   // the user, from the token; may be empty
	Node   string    `json:"node"`             // the node with the stream
	Since  time.Time `json:"since"`            // when the stream began

	Data Value `json:"data,omitempty"` // what Context.SetData has set

	// Only BeforeConnect and Connect get these. Keep what later calls need with Context.SetData.
	Query  string `json:"-"` // the query of the request, without tokens and tickets; see Param
	Claims Value  `json:"-"` // all claims of the verified token; empty without one
}

// Param returns the first value of a parameter in Query, or "".
func (s Subscriber) Param(name string) string {
	values, _ := url.ParseQuery(s.Query) // the well-formed parameters are enough
	return values.Get(name)
}

// Value is JSON. It can be compared, which a json.RawMessage cannot.
type Value string

// Read reads the value into v.
func (j Value) Read(v any) error { return json.Unmarshal([]byte(j), v) }

// MarshalJSON implements json.Marshaler.
func (j Value) MarshalJSON() ([]byte, error) {
	if j == "" {
		return []byte("null"), nil
	}
	return []byte(j), nil
}

// UnmarshalJSON implements json.Unmarshaler.
func (j *Value) UnmarshalJSON(b []byte) error {
	*j = Value(b)
	return nil
}

// MaxSubscriberData is the size of Subscriber.Data, in bytes.
const MaxSubscriberData = 1 << 10

func subscriberOf(p *hub.Person) Subscriber {
	return Subscriber{
		ID: hub.StreamID(p.Node, p.ID), Client: p.Client, User: p.User, Node: p.Node, Since: time.UnixMilli(p.Since).UTC(),
	}
}

// subscriberWithData returns a subscriber as behaviours see it.
func subscriberWithData(s *room.Subscriber) Subscriber {
	subscriber := subscriberOf(&s.Person)
	subscriber.Data = Value(s.Data)
	return subscriber
}

// newcomer returns a subscriber as BeforeConnect and Connect see it.
func newcomer(s *room.Subscriber) Subscriber {
	subscriber := subscriberWithData(s)
	if s.Details != nil {
		subscriber.Query, subscriber.Claims = s.Details.Query, Value(s.Details.Claims)
	}
	return subscriber
}

func subscribersOf(people []hub.Person) []Subscriber {
	var list []Subscriber
	for i := range people {
		list = append(list, subscriberOf(&people[i]))
	}
	return list
}

// MaxSubscribers is how many subscribers System.Subscribers returns.
const MaxSubscribers = 10_000
