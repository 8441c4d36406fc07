package kafka

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/object"
	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/persistence"
)

// Headers of the records that a Producer writes. A Consumer reads HeaderRoom and HeaderEvent.
const (
	HeaderID    = "id"    // the id of the message, such as "7-42"
	HeaderRoom  = "room"  // the room's name, which is also the record's key
	HeaderKind  = "kind"  // the room's kind
	HeaderEvent = "event" // the name of the event
	HeaderError = "error" // why the value is empty: ErrorTooLarge
)

// ErrorTooLarge is the HeaderError of a message that is too large for the topic. Its record has an
// empty value, and otherwise everything that other records have.
const ErrorTooLarge = "message_too_large"

// newRecord returns the record for a message. Its key is only the name of the room, so that all
// messages of the room are in one partition.
func newRecord(room persistence.RoomKey, m *persistence.Record) *kgo.Record {
	return &kgo.Record{
		Key:       []byte(room.Name),
		Value:     m.Data,
		Timestamp: time.UnixMilli(m.Time),
		Headers: []kgo.RecordHeader{
			{Key: HeaderID, Value: m.Position.Append(nil)},
			{Key: HeaderRoom, Value: []byte(room.Name)},
			{Key: HeaderKind, Value: []byte(room.Kind)},
			{Key: HeaderEvent, Value: []byte(m.Event)},
		},
	}
}

// newStub returns the record for a message that is too large. Its value is empty and not nil: nil
// would delete the key of the room from a compacted topic.
func newStub(room persistence.RoomKey, m *persistence.Record) *kgo.Record {
	r := newRecord(room, m)
	r.Value = []byte{}
	r.Headers = append(r.Headers, kgo.RecordHeader{Key: HeaderError, Value: []byte(ErrorTooLarge)})
	return r
}

// recordOverhead is how many bytes a record needs besides the names, the event and the data: for
// the names of headers, the id and Go's structures.
const recordOverhead = 256

// sizeOf returns how many bytes the messages need while they are in progress.
func sizeOf(room persistence.RoomKey, messages []persistence.Record) int {
	n := len(messages) * (recordOverhead + 2*len(room.Name) + len(room.Kind))
	for i := range messages {
		n += len(messages[i].Data) + len(messages[i].Event)
	}
	return n
}

// poison is the reason why a record can never be published. It is also a label of a metric.
type poison string

// Reasons to skip a record.
const (
	poisonRoom    poison = "bad_room"  // no room can have this name
	poisonEmpty   poison = "empty"     // there is no value
	poisonSize    poison = "too_large" // the value is too large for a message
	poisonText    poison = "not_utf8"  // the value is not UTF-8
	poisonJSON    poison = "bad_json"  // the value is JSON that parsers may read differently
	poisonRefused poison = "refused"   // the room or its code refuses it
	poisonFailed  poison = "failed"    // the code of the room fails each time
)

// Error implements error.
func (p poison) Error() string { return "record can't be published: " + string(p) }

// maxValue is the longest value of a record, in bytes. Bodies of requests have the same limit.
const maxValue = 64 << 10

// publicationOf returns the publication for a record of a source. It shares no bytes with the
// record. The error is a poison.
func publicationOf(source string, r *kgo.Record) (actors.Publication, error) {
	p := actors.Publication{
		Key:    shortened(fmt.Sprintf("%s-%d-%d", r.Topic, r.Partition, r.Offset)),
		Source: source, Offset: uint64(r.Offset),
	}
	name, event := roomAndEvent(r)
	var err error
	if p.Room, err = actors.ParseRoom(name); err != nil {
		return p, poisonRoom
	}
	if sse.ValidName(event) && !sse.Reserved(event) {
		p.Event = event
	}
	p.Body, p.Stamped, err = bodyOf(r.Value)
	return p, err
}

// sourceOf returns a name for a partition. When a topic is deleted and created again, the same
// offsets belong to other records. So the name contains the id of the topic, which is then a new
// one. Old brokers send no id, and then the name of the topic is used.
func sourceOf(topic string, id [16]byte, partition int32) string {
	if id != [16]byte{} {
		topic = hex.EncodeToString(id[:])
	}
	return shortened(fmt.Sprintf("%s-%d", topic, partition))
}

// shortened returns the end of a name, with at most as many bytes as a key may have. The end
// contains what distinguishes the names: the partition and the offset.
func shortened(name string) string { return name[max(0, len(name)-actors.MaxKeyLen):] }

// roomAndEvent returns the names of the room and the event of a record.
func roomAndEvent(r *kgo.Record) (room, event string) {
	room = string(r.Key)
	if room == "" {
		room = actors.DefaultRoom
	}
	for _, h := range r.Headers {
		switch h.Key {
		case HeaderRoom:
			room = string(h.Value)
		case HeaderEvent:
			event = string(h.Value)
		}
	}
	return room, event
}

// bodyOf returns the body of the message for a value.
func bodyOf(value []byte) (body []byte, stamped bool, err error) {
	if body, stamped, err = objectOf(value); err == nil && len(body) > actors.LargestMessage {
		return nil, false, poisonSize
	}
	return body, stamped, err
}

// objectOf returns a JSON object as it is, and any other value as {"message":value}.
func objectOf(value []byte) (body []byte, stamped bool, err error) {
	switch {
	case len(value) == 0:
		return nil, false, poisonEmpty
	case len(value) > maxValue:
		return nil, false, poisonSize
	case !utf8.Valid(value):
		return nil, false, poisonText
	}
	if body, stamped, err = object.Parse(value); err == nil {
		return body, stamped, nil
	}
	switch {
	case !json.Valid(value):
		value = quote(value)
	case bytes.TrimSpace(value)[0] == '{': // an object that object.Parse refuses
		return nil, false, poisonJSON
	}
	wrapped := append([]byte(`{"message":`), value...)
	if body, stamped, err = object.Parse(append(wrapped, '}')); err != nil {
		return nil, false, poisonJSON
	}
	return body, stamped, nil
}

// quote returns UTF-8 text as a JSON string.
func quote(text []byte) []byte {
	quoted, _ := jsontext.AppendQuote(nil, text) // it fails only if the text is not UTF-8
	return quoted
}
