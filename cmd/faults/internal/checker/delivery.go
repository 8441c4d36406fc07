package checker

import (
	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
	"github.com/parlor-sse/parlor/persistence"
)

// observeFrames adds the messages that streams received to the logs.
func (c *checker) observeFrames() {
	for i := range c.h.Frames {
		if f := &c.h.Frames[i]; f.Kind == history.Message {
			c.observeDelivery(f.Room, f.ID, observation{uuid: f.UUID, sha: f.SHA, time: f.Time, by: fromStream, conn: f.Conn})
		}
	}
}

// observeDelivery adds a message that a stream or the broker received to the log. It returns the id
// of the message, and false if the message should not have been delivered like this.
func (c *checker) observeDelivery(room, id string, obs observation) (at persistence.Position, ok bool) {
	if obs.id, ok = history.Position(id); !ok || obs.id.Seq == 0 {
		c.report(I3, room, obs.time, "%s received a message with the id %q", obs.where(), id)
		return obs.id, false
	}
	if !c.published(room, &obs) {
		return obs.id, false
	}
	if other, ok := c.ids[obs.uuid]; ok && other != obs.id {
		c.report(I2, room, obs.time, "message %s is delivered as %v and as %v", obs.uuid, other, obs.id)
		return obs.id, false
	}
	c.ids[obs.uuid] = obs.id
	if o := c.operations[obs.uuid]; o.hasID && o.id != obs.id {
		c.report(I2, room, obs.time, "message %s was acknowledged as %v and is delivered as %v", obs.uuid, o.id, obs.id)
		return obs.id, false
	}
	c.observe(c.room(room), obs)
	return obs.id, true
}

// published reports whether a delivered message was published to that room, with the same bytes,
// and was not refused.
func (c *checker) published(room string, obs *observation) bool {
	o := c.operations[obs.uuid]
	switch {
	case o == nil:
		c.report(I5, room, obs.time, "%s received %v with message %q, which nobody published", obs.where(), obs.id, obs.uuid)
	case o.room != room:
		c.report(I5, room, obs.time, "message %s was published to room %s", obs.uuid, o.room)
	case !o.possible():
		c.report(I5, room, obs.time, "message %s is delivered, although each attempt at it was refused", obs.uuid)
	case obs.time < o.call:
		c.report(I5, room, obs.time, "message %s is delivered before it was published", obs.uuid)
	case o.sha != "" && obs.sha != o.sha:
		c.report(I5, room, obs.time, "message %s is not delivered as it was published", obs.uuid)
	default:
		return true
	}
	return false
}

// observeBroker adds the records of the broker to the logs. It checks that the broker received the
// messages of each room in order and from the first one on. Repeated messages are allowed, because
// they are delivered at least once.
func (c *checker) observeBroker() {
	for i := range c.h.BrokerRecords {
		d := &c.h.BrokerRecords[i]
		c.result.Counts.BrokerRecords++
		id, ok := c.observeDelivery(d.Room, d.ID, observation{uuid: d.UUID, sha: d.SHA, time: d.Time, by: fromBroker})
		if !ok {
			continue
		}
		r := c.room(d.Room)
		switch {
		case id.Seq <= r.atBroker:
			c.result.Counts.Repeated++
			continue
		case id.Seq > r.atBroker+1:
			c.report(I14, d.Room, d.Time, "the broker received %v directly after %d", id, r.atBroker)
		}
		r.atBroker = id.Seq
	}
}

// checkBroker checks that the broker has received everything at the end.
func (c *checker) checkBroker() {
	ended, ok := c.h.At(history.Ended)
	if !ok || !c.h.Run.Broker {
		return
	}
	for _, name := range c.roomNames() {
		if r := c.rooms[name]; r.atBroker < r.acked.at(ended) {
			c.report(I14, name, ended, "the broker received messages up to %d, the room is at %d", r.atBroker, r.acked.at(ended))
		}
	}
}
