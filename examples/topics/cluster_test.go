package main

import (
	"fmt"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// expiry checks that a stream ends when its token expires.
func expiry(t *testing.T, program string) {
	n := nodetest.Start(t, program)
	token := sign(t, testSecret, fmt.Sprintf(`{"id":1,"exp":%d}`, time.Now().Add(3*time.Second).Unix()))
	s := n.Record("/api/sse/stream?token=" + token)
	s.Wait(1, "token-expired")
	if got := s.Events("connected", "token-expiring"); len(got) != 2 {
		t.Errorf("before the token expired the stream got %v, want connected and token-expiring", got)
	}
	untilStats(t, n, `{"totalClients":0,"totalTopics":0,"topics":{}}`)
}

// restart kills the only node. Only users who connect and subscribe again are clients then.
func restart(t *testing.T, program string) {
	n := nodetest.Start(t, program)
	connect(t, n, "bob")
	connect(t, n, "ann")
	subscribe(t, n, "ann", "events")
	untilStats(t, n, `{"totalClients":2,"totalTopics":1,"topics":{"events":1}}`)
	n.Kill()
	n.Run()
	ann := connect(t, n, "ann")
	subscribe(t, n, "ann", "events")
	create(t, n, "x")
	ann.Wait(1, "newEvent")
	untilStats(t, n, `{"totalClients":1,"totalTopics":1,"topics":{"events":1}}`)
}

// threeNodes sends all requests to other nodes than those of the streams. It kills each node in
// turn, including the one with the room.
func threeNodes(t *testing.T, program string) {
	c := nodetest.StartCluster(t, program, 3)
	admin := sign(t, testSecret, adminPayload)
	first := connect(t, c.Nodes[0], "ann")
	second := connect(t, c.Nodes[1], "ann")
	first.Wait(1, "replaced")
	subscribe(t, c.Nodes[2], "ann", "events")
	create(t, c.Nodes[0], "x")
	second.Wait(1, "newEvent")
	second.Close()
	for _, n := range c.Nodes {
		untilStats(t, n, `{"totalClients":0,"totalTopics":0,"topics":{}}`)
	}
	for _, victim := range c.Nodes {
		others := c.Others(victim)
		one, other := connect(t, others[0], "one"), connect(t, others[1], "other")
		lost := connect(t, victim, "lost")
		subscribe(t, others[1], "one", "events")
		subscribe(t, victim, "other", "posts")
		subscribe(t, others[0], "lost", "events")
		untilStats(t, others[0], `{"totalClients":3,"totalTopics":2,"topics":{"events":2,"posts":1}}`)
		victim.Kill()
		for _, n := range others {
			untilStats(t, n, `{"totalClients":2,"totalTopics":2,"topics":{"events":1,"posts":1}}`)
		}
		create(t, others[1], "y")
		one.Wait(1, "newEvent")
		post(t, others[0], "/api/admin/announcement", admin, `{"message":"still here"}`)
		other.Wait(1, "announcement")
		if got := other.Events("newEvent"); len(got) != 0 {
			t.Errorf("a client without a subscription got %v, want nothing", got)
		}
		for _, s := range []*nodetest.Recording{one, other, lost} {
			s.Close()
		}
		victim.Run()
		c.WaitStable()
		untilStats(t, victim, `{"totalClients":0,"totalTopics":0,"topics":{}}`)
	}
}
