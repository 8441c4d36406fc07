package gossip

import (
	"fmt"
	"reflect"
	"unicode"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
)

// MaxMeta is the maximum size of an encoded Meta, in bytes.
const MaxMeta = 512

// Meta is what a node says about itself. Its text must be printable. Its encoded form has at most
// MaxMeta bytes, of which everything except the text takes less than 110.
type Meta struct {
	Cluster  string // id of its cluster, or empty
	Life     uint64 // incarnation of its store
	Raft     string // id of its Raft store
	Port     uint16 // of Raft and control
	Actors   uint16 // port of its actors
	Roles    Roles
	Expect   uint8  // number of nodes for a new cluster
	Replicas uint8  // replicas of a room
	History  uint16 // messages that a room keeps
	Leaving  bool   // is about to stop
	Started  uint64 // incarnation of the process, which is higher for later ones
	HTTP     string // its public address, only for operators
	Trouble  string // why it can't store rooms, or empty
	Stored   bool   // it had rooms when it started
	Format   uint8  // the newest format of data and messages that it understands
	Zone     string // may be empty
	Waiting  uint64 // rooms that it has counted as waiting for absent nodes
	Owned    uint64 // other rooms that it owned at that count
	Slow     bool   // it stands still again and again
	Strained bool   // it has stood still lately, whether or not it is slow

	// left means that the node leaves the gossip now. Memberlist does not tell its delegates
	// whether a node has left or died.
	left bool
}

// Roles is a bit set of a node's roles.
type Roles uint8

// The roles. Unknown bits are preserved.
const (
	RoleFront Roles = 1 << iota // serves HTTP
	RoleRoom                    // stores rooms
)

// Has reports whether r contains all of want.
func (r Roles) Has(want Roles) bool { return r&want == want }

// check returns ErrMeta if m is not valid.
func (m Meta) check() error {
	for _, text := range []string{m.Cluster, m.Raft, m.HTTP, m.Trouble, m.Zone} {
		if !printable(text) {
			return fmt.Errorf("%q: %w", text, ErrMeta)
		}
	}
	m.left = true // reserve space for it
	if n := len(AppendMeta(nil, m)); n > MaxMeta {
		return fmt.Errorf("%d bytes, more than %d: %w", n, MaxMeta, ErrMeta)
	}
	return nil
}

// printable reports whether a log or a terminal can show the text unchanged.
func printable(text string) bool {
	for _, r := range text {
		if !unicode.IsPrint(r) || r == utf8.RuneError {
			return false
		}
	}
	return true
}

// metaVersion is the first byte of an encoded Meta. It does not change for new fields, because
// decoders skip unknown ones.
const metaVersion = 1

// fields returns pointers to the fields of m, in the order of their protobuf numbers, from 1. A number
// must never get a new meaning, so add new fields at the end.
func (m *Meta) fields() []any {
	return []any{
		&m.Cluster, &m.Life, &m.Raft, &m.Port, &m.Actors,
		&m.Roles, &m.Expect, &m.Replicas, &m.History, &m.Leaving,
		&m.Started, &m.HTTP, &m.left, &m.Trouble, &m.Stored,
		&m.Format, &m.Zone, &m.Waiting, &m.Owned, &m.Slow, &m.Strained,
	}
}

// AppendMeta appends the encoded form of m to dst: a version byte, and all fields that are not zero
// in protobuf wire format.
func AppendMeta(dst []byte, m Meta) []byte {
	dst = append(dst, metaVersion)
	for i, pointer := range m.fields() {
		switch field, v := protowire.Number(i+1), reflect.ValueOf(pointer).Elem(); {
		case v.IsZero():
		case v.Kind() == reflect.String:
			dst = protowire.AppendString(protowire.AppendTag(dst, field, protowire.BytesType), v.String())
		case v.Kind() == reflect.Bool:
			dst = protowire.AppendVarint(protowire.AppendTag(dst, field, protowire.VarintType), 1)
		default:
			dst = protowire.AppendVarint(protowire.AppendTag(dst, field, protowire.VarintType), v.Uint())
		}
	}
	return dst
}

// DecodeMeta decodes the result of AppendMeta, also of later compatible versions. It returns
// ErrMalformed or ErrVersion for anything else. The result shares no memory with b.
func DecodeMeta(b []byte) (Meta, error) {
	switch {
	case len(b) == 0 || len(b) > MaxMeta:
		return Meta{}, fmt.Errorf("decode metadata: %d bytes: %w", len(b), ErrMalformed)
	case b[0] != metaVersion:
		return Meta{}, fmt.Errorf("decode metadata: version %d: %w", b[0], ErrVersion)
	}
	var m Meta
	for b = b[1:]; len(b) > 0; {
		field, kind, n := protowire.ConsumeTag(b)
		if n < 0 {
			return Meta{}, fmt.Errorf("decode metadata: tag: %w", ErrMalformed)
		}
		b = b[n:]
		if n = m.decodeField(field, kind, b); n < 0 {
			return Meta{}, fmt.Errorf("decode metadata: field %d: %w", field, ErrMalformed)
		}
		b = b[n:]
	}
	return m, nil
}

// decodeField decodes the value of a field at the start of b. It returns the value's length, or a
// negative number if the value is invalid.
func (m *Meta) decodeField(field protowire.Number, kind protowire.Type, b []byte) int {
	fields := m.fields()
	if int(field) > len(fields) {
		return protowire.ConsumeFieldValue(field, kind, b)
	}
	to := reflect.ValueOf(fields[field-1]).Elem()
	switch kind {
	case protowire.BytesType:
		if text, n := protowire.ConsumeString(b); to.Kind() == reflect.String && printable(text) {
			to.SetString(text)
			return n
		}
	case protowire.VarintType:
		switch v, n := protowire.ConsumeVarint(b); {
		case to.Kind() == reflect.Bool && v <= 1:
			to.SetBool(v == 1)
			return n
		case to.CanUint() && !to.OverflowUint(v):
			to.SetUint(v)
			return n
		}
	}
	return -1
}
