package nodes

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/persistence"
)

// Errors in the order of messages.
var (
	ErrMissing  = errors.New("messages are missing")
	ErrRepeated = errors.New("a message came again, or too late")
	ErrNoID     = errors.New("a message has no id that can be read")
)

// Order checks the messages of one room on one stream. The seq of each message must be one higher
// than the last, unless a gap event reports missing messages.
type Order struct {
	// Known is true if Last is valid. Otherwise any message may be the first one.
	Known bool
	Last  persistence.Position // position of the newest message, gap or bookmark

	Gaps   int    // number of gap events
	Lost   uint64 // number of messages that these report as missing
	Resets int
}

// Take checks the next event. An event without data is a bookmark. Take ignores events that are not
// messages of the room, such as updates. After an error, it continues with the newest message.
func (o *Order) Take(e sse.Event) error {
	switch {
	case e.Name == "gap":
		return o.takeGap(e)
	case e.Name == "reset":
		o.Known, o.Resets = false, o.Resets+1
		return nil
	case e.ID == "" || e.Name == "heartbeat":
		return nil
	}
	at, err := persistence.ParsePosition(e.ID)
	if err != nil {
		return fmt.Errorf("%w: %q", ErrNoID, e.ID)
	}
	step := uint64(1)
	if e.Data == nil {
		step = 0
	}
	was := o.Last
	switch {
	case o.Known && (at.Seq < was.Seq+step || at.Epoch < was.Epoch):
		return fmt.Errorf("%w: %v came after %v", ErrRepeated, at, was)
	case o.Known && at.Seq > was.Seq+step:
		err = fmt.Errorf("%w: %v came after %v", ErrMissing, at, was)
	}
	o.Known, o.Last = true, at
	return err
}

// Gap is the data of a gap event.
type Gap struct {
	Room     string
	From, To string // the first and the last missing message
	Lost     uint64
	Reason   string
}

// ReadGap decodes a gap event and checks that its fields are consistent.
func ReadGap(e sse.Event) (g Gap, from, to persistence.Position, err error) {
	if e.Name != "gap" {
		return g, from, to, fmt.Errorf("event %q %s is not a gap", e.Name, e.Data)
	}
	if err = json.Unmarshal(e.Data, &g); err != nil {
		return g, from, to, err
	}
	from, err1 := persistence.ParsePosition(g.From)
	to, err2 := persistence.ParsePosition(g.To)
	if err = errors.Join(err1, err2); err == nil && (to.Seq < from.Seq || g.Lost != to.Seq-from.Seq+1) {
		err = fmt.Errorf("the count of gap %+v does not match its ids", g)
	}
	return g, from, to, err
}

func (o *Order) takeGap(e sse.Event) error {
	g, from, to, err := ReadGap(e)
	if err != nil {
		return err
	}
	if o.Known && from.Seq != o.Last.Seq+1 || e.ID != "" && e.ID != g.To {
		err = fmt.Errorf("gap %+v, with id %q, came after %v", g, e.ID, o.Last)
	}
	o.Known, o.Last, o.Gaps, o.Lost = true, to, o.Gaps+1, o.Lost+g.Lost
	return err
}
