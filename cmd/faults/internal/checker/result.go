package checker

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
)

// Invariant is a rule that must hold in every run.
type Invariant int

const (
	// I1: an acknowledged message is never lost and keeps its id.
	I1 Invariant = iota + 1
	// I2: a message has only one id, and no stream receives an id twice.
	I2
	// I3: the seqs of a room have no holes, and the epochs never decrease along them. An id stands
	// for the same bytes everywhere.
	I3
	// I4: a message comes after all messages that were acknowledged or delivered before it was
	// published.
	I4
	// I5: a message is delivered only if it was published to that room before, with the same bytes,
	// and was not refused.
	I5
	// I6: on a stream, each message directly follows the previous one, unless a gap was announced.
	I6
	// I7: a client that reconnects gets exactly the messages after the id that it sent. A client
	// without an id gets all messages that the room keeps.
	I7
	// I8: a gap names exactly the missing messages, and the room no longer keeps any of them.
	I8
	// I9: a message that a stream has received is never lost.
	I9
	// I10: an epoch has only one owner, and no new message is acknowledged under an epoch after a
	// message of a later epoch was seen.
	I10
	// I11: a node that can't reach any other node commits nothing, and closes its streams.
	I11
	// I12: soon after the faults, every room and every durable stream accepts messages, and every
	// client that listens or reads receives all of them. No stream was refused with a status after
	// which browsers never reconnect.
	I12
	// I13: at the end all nodes name the same members, and there are as many equal replicas as
	// configured.
	I13
	// I14: the broker receives every message of a room at least once, in the order of the room.
	I14
	// I15: a durable stream has each acknowledged append once and whole, in the order of its
	// producer, and nothing that was not appended.
	I15
	// I16: what a reader of a durable stream has received is the beginning of the stream, byte for
	// byte.
	I16
	// I17: a durable stream that is closed stays closed, and nothing is appended to it.
	I17
	// I18: a room or a durable stream that has most of its replicas goes on while a fault lasts.
	I18
	// I19: a restored room or durable stream is the beginning of the original, byte for byte, with all
	// that was acknowledged before the backup began. After that it has exactly what is written to it.
	I19
	// I20: what was deleted is never read again and is in no later backup or purged disk, and listeners
	// are told. After that a room or a durable stream has exactly what is written to it.
	I20
	// I21: an id or an offset never stands for other data than before, also after a deletion or a
	// restore. A client that comes with one that is gone is told so.
	I21
	// Expected is not a promise of Parlor. It stands for what a fault expects from the processes.
	Expected
)

// String returns the short name of the invariant.
func (i Invariant) String() string {
	if i == Expected {
		return "expected"
	}
	return fmt.Sprintf("I%d", int(i))
}

// MarshalText returns the short name.
func (i Invariant) MarshalText() ([]byte, error) { return []byte(i.String()), nil }

// maxDescribed is how many violations of each invariant are described. All of them are counted.
const maxDescribed = 20

// Violation is one broken promise.
type Violation struct {
	Invariant Invariant `json:"invariant"`
	Room      string    `json:"room,omitempty"`
	Time      int64     `json:"t,omitempty"` // time in the run; 0 if unknown
	Text      string    `json:"text"`
}

func (v Violation) String() string {
	text := v.Invariant.String()
	if v.Room != "" {
		text += " room " + v.Room
	}
	if v.Time > 0 {
		text += fmt.Sprintf(" at %.3fs", float64(v.Time)/1e9)
	}
	return text + ": " + v.Text
}

// Counts contains the counters of a run.
type Counts struct {
	Published     int `json:"published"` // messages, each counted once, without its retries
	Acknowledged  int `json:"acknowledged"`
	Refused       int `json:"refused"` // messages that were never accepted
	Unknown       int `json:"unknown"` // messages whose publisher never learned the result
	Skipped       int `json:"skipped"` // messages that should have been published but were not tried
	Retries       int `json:"retries"`
	Lost          int `json:"lost"`  // acknowledged messages and appends that are lost
	Stale         int `json:"stale"` // messages that were acknowledged under an old epoch
	Streams       int `json:"streams"`
	Delivered     int `json:"delivered"` // messages that streams received
	Gaps          int `json:"gaps"`
	Missed        int `json:"missed"` // messages that gaps reported as lost
	Resets        int `json:"resets"`
	BrokerRecords int `json:"handed,omitempty"`   // records that the broker received
	Repeated      int `json:"repeated,omitempty"` // those of them that the broker already had
	Appended      int `json:"appended,omitempty"` // acknowledged appends to durable streams
}

// Add adds the counters of another run.
func (t *Counts) Add(o Counts) {
	sum, more := reflect.ValueOf(t).Elem(), reflect.ValueOf(o)
	for i := range sum.NumField() {
		sum.Field(i).SetInt(sum.Field(i).Int() + more.Field(i).Int())
	}
}

// Result is the result of a check.
type Result struct {
	Counts     Counts         `json:"tally"`
	Broken     map[string]int `json:"broken"` // number of violations by invariant
	Violations []Violation    `json:"violations"`
}

// OK reports whether there are no violations.
func (r *Result) OK() bool { return len(r.Broken) == 0 }

// report adds a violation to the result.
func (c *checker) report(i Invariant, room string, at int64, format string, args ...any) {
	name := i.String()
	if c.result.Broken[name]++; c.result.Broken[name] > maxDescribed {
		return
	}
	c.result.Violations = append(c.result.Violations,
		Violation{Invariant: i, Room: room, Time: at, Text: fmt.Sprintf(format, args...)})
}

// sortViolations sorts by invariant, then by time, so that checking a history again gives the same
// result.
func (r *Result) sortViolations() {
	slices.SortStableFunc(r.Violations, func(a, b Violation) int {
		return cmp.Or(cmp.Compare(a.Invariant, b.Invariant), cmp.Compare(a.Time, b.Time))
	})
}
