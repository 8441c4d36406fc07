package peers

import (
	"maps"
	"slices"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/cluster/remoting"
)

// HeartbeatInterval is the time between two heartbeats to another node.
const HeartbeatInterval = 200 * time.Millisecond

const (
	contactWithin = time.Second     // a node that is silent for longer is not reached directly
	brokenAfter   = 3 * time.Second // a connection that fails for longer counts as broken
	maxReached    = 1024            // nodes that a heartbeat may list as reached
)

// contact is what a node knows about its connection with another node.
type contact struct {
	heard   time.Time // when the last heartbeat of the other node arrived
	mutual  time.Time // when it last confirmed that it gets our heartbeats, or when contact began
	answers bool      // it has confirmed that
	reaches []string  // nodes that it reaches, from its last heartbeat
	kinds   []string  // of rooms that its program has, likewise; none if it does not say
	tidy    uint64    // its Config.Tidy, likewise
	relay   string    // node that passes on messages to it; empty for none
	reset   time.Time // when its streams were last ended because it was silent
}

// receiveHeartbeat handles a heartbeat from another node.
func (p *Peers) receiveHeartbeat(node string, m remoting.Message) {
	msg := new(rpc.Contact)
	if !p.decode(node, m, msg) {
		return
	}
	now := time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.contacts[node]
	if c == nil {
		c = &contact{mutual: now}
		p.contacts[node] = c
	}
	c.heard, c.reaches, c.kinds, c.tidy = now, msg.Reaches, msg.Kinds, msg.Tidy
	if msg.Hears {
		c.mutual, c.answers = now, true
	}
}

// Reachable reports whether messages pass in both directions between this node and another one,
// directly or through a third node.
func (p *Peers) Reachable(node string) bool {
	p.mu.RLock()
	defer p.mu.RUnlock()
	c := p.contacts[node]
	return c != nil && (c.direct() || c.relay != "")
}

// direct reports whether both nodes have recently got each other's heartbeats, without a third
// node.
func (c *contact) direct() bool { return c.answers && time.Since(c.mutual) < contactWithin }

// SendHeartbeats sends a heartbeat to all nodes of the rings that count, and to nodes that were heard
// recently, because they may be coming back. It looks for relays to the nodes that do not answer.
// It ends the streams to nodes that have been silent for too long, because the network may have
// lost what is on them, and TCP takes long to notice.
func (p *Peers) SendHeartbeats() {
	v := p.cfg.View()
	if v == nil {
		return
	}
	p.mu.Lock()
	recipients := map[string]bool{}
	for _, r := range v.Rings {
		for _, m := range r.Members() {
			recipients[m.Name] = m.Name != p.cfg.Node
		}
	}
	var reached []string
	for name, c := range p.contacts {
		heard := time.Since(c.heard) < contactWithin
		recipients[name] = recipients[name] || heard
		if c.direct() {
			reached = append(reached, name)
		}
	}
	hears := map[string]bool{}
	for name, isRecipient := range recipients {
		c := p.contacts[name]
		switch {
		case c == nil && isRecipient:
			p.contacts[name] = &contact{mutual: time.Now()}
		case c != nil && !isRecipient:
			delete(p.contacts, name)
		case c != nil:
			hears[name] = time.Since(c.heard) < contactWithin
		}
	}
	slices.Sort(reached)
	relays, silent := p.findRelaysLocked(reached), p.silentLocked()
	p.mu.Unlock()
	p.remote.Relay(relays)
	for _, name := range silent {
		p.cfg.Members.Suspect(name)
		p.Reset(name)
	}
	for name, isRecipient := range recipients {
		if isRecipient {
			p.send(name, contactService, &rpc.Contact{
				Hears: hears[name], Reaches: reached[:min(len(reached), maxReached)], Kinds: p.cfg.Kinds, Tidy: p.cfg.Tidy(),
			})
		}
	}
}

// findRelaysLocked finds relays for the nodes that this one does not reach directly. A relay is a
// node that this one reaches, and that reaches the other.
//
// A new contact first gets time to answer. Otherwise its streams would begin at a relay and end a
// moment later, and an event for one client would be lost if it were sent in that moment.
func (p *Peers) findRelaysLocked(reached []string) map[string]string {
	relays := make(map[string]string)
	for name, c := range p.contacts {
		c.relay = ""
		if time.Since(c.mutual) < contactWithin { // reached, or new
			continue
		}
		if i := slices.IndexFunc(reached, func(by string) bool { return slices.Contains(p.contacts[by].reaches, name) }); i >= 0 {
			c.relay = reached[i]
			relays[name] = reached[i]
		}
	}
	return relays
}

// silentLocked returns the nodes whose streams have to be ended.
func (p *Peers) silentLocked() []string {
	var silent []string
	for name, c := range p.contacts {
		if time.Since(c.mutual) > brokenAfter && time.Since(c.reset) > brokenAfter {
			c.reset = time.Now()
			silent = append(silent, name)
		}
	}
	return silent
}

// Routes returns, for each node that should be reached, the node through which it is reached: itself,
// another one, or "" for none. A connection that was lost a moment ago still counts as direct.
func (p *Peers) Routes() map[string]string {
	p.mu.RLock()
	defer p.mu.RUnlock()
	routes := make(map[string]string, len(p.contacts))
	for name, c := range p.contacts {
		if routes[name] = c.relay; time.Since(c.mutual) < brokenAfter {
			routes[name] = name
		}
	}
	return routes
}

// MissingKinds returns the kinds that some of the nodes in contact do not have, each with these
// nodes. Nodes that do not say which kinds they have are left out.
func (p *Peers) MissingKinds() map[string][]string {
	known := map[string][]string{p.cfg.Node: p.cfg.Kinds}
	p.mu.RLock()
	for name, c := range p.contacts {
		if time.Since(c.heard) < contactWithin {
			known[name] = c.kinds
		}
	}
	p.mu.RUnlock()
	maps.DeleteFunc(known, func(_ string, kinds []string) bool { return len(kinds) == 0 })

	missing := map[string][]string{}
	for _, kinds := range known {
		for _, kind := range kinds {
			if _, seen := missing[kind]; seen {
				continue
			}
			missing[kind] = nil
			for _, node := range slices.Sorted(maps.Keys(known)) {
				if !slices.Contains(known[node], kind) {
					missing[kind] = append(missing[kind], node)
				}
			}
		}
	}
	maps.DeleteFunc(missing, func(_ string, nodes []string) bool { return len(nodes) == 0 })
	return missing
}

// LacksKind reports whether a node has said which kinds it has, and kind is not among them.
func (p *Peers) LacksKind(node, kind string) bool {
	p.mu.RLock()
	defer p.mu.RUnlock()
	c := p.contacts[node]
	return c != nil && len(c.kinds) > 0 && !slices.Contains(c.kinds, kind)
}

// Tidy returns Config.Tidy of another node, as of its last heartbeat. It is 0 for earlier releases.
func (p *Peers) Tidy(node string) uint64 {
	p.mu.RLock()
	defer p.mu.RUnlock()
	if c := p.contacts[node]; c != nil {
		return c.tidy
	}
	return 0
}

// Reset ends the streams to and from a node. New ones are opened when there is something to send.
func (p *Peers) Reset(node string) { p.remote.Reset(node) }
