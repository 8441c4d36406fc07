package actors_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/persistence"
)

// doorkeeper gives a number to each stream, and refuses the client mallory.
type doorkeeper struct {
	script
	left chan actors.Subscriber
}

// Connect implements actors.Connecter.
func (d *doorkeeper) Connect(c *actors.Context, s actors.Subscriber) error {
	if s.Client == "mallory" {
		return actors.Refuse(http.StatusForbidden, "unwanted", "You are not on the list.")
	}
	return c.SetData(s.ID, map[string]int{"number": len(c.Subscribers())})
}

// Disconnect implements actors.Disconnecter.
func (d *doorkeeper) Disconnect(_ *actors.Context, s actors.Subscriber) error {
	d.left <- s
	return nil
}

func client(name string) actors.SubscribeRequest {
	req := sub("a")
	req.Client = name
	return req
}

// TestSubscriberData stores data with a stream. It must still be there after the room has slept,
// and when the stream ends.
func TestSubscriberData(t *testing.T) {
	d := &doorkeeper{left: make(chan actors.Subscriber, 10)}
	b := open(t, memory(t, 10), all(with(kind(d)), idle(1)))
	anna := b.connect(client("anna")).greeted()
	anna.lastID(func(string) bool { return true })
	wait.Until(t, "the stream has its number", func() bool {
		return d.turn(b, "a", func(c *actors.Context) error {
			if all := c.Subscribers(); len(all) != 1 || string(all[0].Data) != `{"number":1}` {
				return fmt.Errorf("subscribers are %+v", all)
			}
			return nil
		}) == nil
	})
	b.sleeps()
	d.do(b, "a", func(c *actors.Context) error {
		id := c.Subscribers()[0].ID
		if err := c.SetData(id, strings.Repeat("x", actors.MaxSubscriberData)); !errors.Is(err, actors.ErrBadData) {
			return fmt.Errorf("too much data: %w", err)
		}
		if err := c.SetData("n1:0", 1); !errors.Is(err, actors.ErrBadClient) {
			return fmt.Errorf("data for nobody: %w", err)
		}
		return c.SetData(id, "changed")
	})
	anna.conn.Close()
	if s := <-d.left; s.Client != "anna" || string(s.Data) != `"changed"` {
		t.Errorf("%+v has left", s)
	}
}

// TestConnectRefuses checks that a refused stream is closed with the reason, and that others stay
// open.
func TestConnectRefuses(t *testing.T) {
	d := &doorkeeper{left: make(chan actors.Subscriber, 10)}
	b := open(t, memory(t, 10), with(kind(d)))
	anna := b.connect(client("anna")).greeted()
	mallory := b.connect(client("mallory")).greeted()
	if e := mallory.next(); e.Name != "refused" || string(e.Data) != `{"room":"a","error":"unwanted","message":"You are not on the list."}` {
		t.Errorf("the unwanted stream was sent %s %s", e.Name, e.Data)
	}
	for mallory.fill() {
	}
	d.do(b, "a", func(c *actors.Context) error { return c.Send("hello", len(c.Subscribers())) })
	if e := anna.next(); e.Name != "hello" || string(e.Data) != "1" {
		t.Errorf("the other stream was sent %s %s", e.Name, e.Data)
	}
	anna.conn.Close()
	if s := <-d.left; s.Client != "anna" {
		t.Errorf("the code was told that %+v has left", s)
	}
}

// TestSendToOthers checks that only one stream does not get the event.
func TestSendToOthers(t *testing.T) {
	var s script
	b := open(t, memory(t, 10), with(kind(&s)))
	streams := map[string]*stream{}
	for _, name := range []string{"anna", "ben", "cleo"} {
		streams[name] = b.connect(client(name)).greeted()
	}
	wait.Until(t, "all are there", func() bool {
		list, _, err := b.Subscribers(ctx(t), test("a"))
		return err == nil && len(list) == len(streams)
	})
	s.do(b, "a", func(c *actors.Context) error {
		for _, to := range c.Subscribers() {
			if to.Client == "ben" {
				return errors.Join(c.SendToOthers(to.ID, "others", 1), c.Send("all", 1))
			}
		}
		return errors.New("ben is not there")
	})
	for name, st := range streams {
		first := st.next()
		if name != "ben" && first.Name == "others" {
			first = st.next()
		} else if name != "ben" {
			t.Errorf("%s was sent %s first", name, first.Name)
		}
		if first.Name != "all" {
			t.Errorf("%s was sent %s, want the event for all", name, first.Name)
		}
	}
}

// guestList lets only the user anna read the room "a". It fails for the client "unlucky".
type guestList struct{}

// BeforeConnect implements actors.BeforeConnecter.
func (guestList) BeforeConnect(c *actors.Context, s actors.Subscriber) error {
	if s.Client == "unlucky" {
		return errors.New("the list is lost")
	}
	if c.Name() == "a" && s.User != "anna" {
		return errNotInvited
	}
	return nil
}

var errNotInvited = actors.Refuse(http.StatusForbidden, "not_invited", "You are not on the list.")

// TestBeforeConnect checks at each node that there is a stream only if all its rooms agree.
func TestBeforeConnect(t *testing.T) {
	t.Parallel()
	f := newKindCluster(t, kind(guestList{}), anyNodes(t)...)
	for name, b := range f.nodes {
		for _, c := range []struct {
			user, client string
			want         error
		}{{"anna", "", nil}, {"ben", "anna", errNotInvited}, {"anna", "unlucky", actors.ErrFailed}} {
			req := actors.SubscribeRequest{Rooms: []persistence.RoomKey{test("open"), test("a")}, User: c.user, Client: c.client}
			stream, err := definitely(func() (*actors.Subscription, error) { return b.Subscribe(ctx(t), req) })
			if err == nil {
				stream.Cancel()
			}
			if !sameError(err, c.want) {
				t.Errorf("user %q, client %q at %s: %v, want %v", c.user, c.client, name, err, c.want)
			}
		}
	}
}
