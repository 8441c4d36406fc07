package persistence

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
)

// Every stored value has the same frame:
//
//	tag (1 byte)  version (1 byte)  fields  CRC-32C of all before it (4 bytes, little endian)
//
// The tag is the type of the value, so that a value under a wrong key is detected. All versions end
// with the checksum, so that a decoder can distinguish damage from a newer version. If the checksum
// is wrong, the error is ErrCorrupt. If it is correct, but the version is unknown, the error is
// ErrFormat.
const (
	frameHead = 2
	frameTail = crc32.Size
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// appendChecksum appends the checksum of the frame that begins at dst[start:].
func appendChecksum(dst []byte, start int) []byte { return appendChecksumFrom(dst, start, 0) }

// appendChecksumFrom is appendChecksum with a checksum that continues from sum.
func appendChecksumFrom(dst []byte, start int, sum uint32) []byte {
	return binary.LittleEndian.AppendUint32(dst, crc32.Update(sum, castagnoli, dst[start:]))
}

// checkFrame checks a frame whose checksum continues from sum, and returns a decoder for its fields.
// The version of the frame may be the given one or an older one.
func checkFrame(b []byte, tag, version byte, sum uint32) (decoder, error) {
	if len(b) < frameHead+frameTail {
		return decoder{}, fmt.Errorf("%d bytes are too few: %w", len(b), ErrCorrupt)
	}
	body, want := b[:len(b)-frameTail], binary.LittleEndian.Uint32(b[len(b)-frameTail:])
	if crc32.Update(sum, castagnoli, body) != want {
		return decoder{}, fmt.Errorf("checksum does not match: %w", ErrCorrupt)
	}
	if body[0] != tag {
		return decoder{}, fmt.Errorf("tag is %q, want %q: %w", body[0], tag, ErrCorrupt)
	}
	switch v := body[1]; {
	case v == 0:
		return decoder{}, fmt.Errorf("version 0: %w", ErrCorrupt)
	case v > version:
		return decoder{}, fmt.Errorf("version %d, but this program reads only up to %d: %w", v, version, ErrFormat)
	}
	return decoder{rest: body[frameHead:], version: body[1]}, nil
}

// decode checks a frame and calls read to decode all of its fields. The name is used in errors.
func decode[T any](b []byte, tag, version byte, name string, read func(*decoder) T) (T, error) {
	d, err := checkFrame(b, tag, version, 0)
	if err == nil {
		v := read(&d)
		if err = d.done(); err == nil {
			return v, nil
		}
	}
	var none T
	return none, fmt.Errorf("decode %s: %w", name, err)
}

// decoder decodes one field after the other. After a malformed field it returns zero values, and
// done returns an error. So callers check for errors only once, at the end.
type decoder struct {
	rest    []byte
	bad     bool
	version byte // of the frame
}

// uvarint reads a number. It accepts only the shortest form, so that each value has only one
// encoding.
func (d *decoder) uvarint() uint64 {
	v, n := binary.Uvarint(d.rest)
	if n <= 0 || n > 1 && d.rest[n-1] == 0 {
		d.fail()
		return 0
	}
	d.rest = d.rest[n:]
	return v
}

func (d *decoder) uvarint32() uint32 { return uint32(d.count(math.MaxUint32)) }

// count reads a number that may be at most limit.
func (d *decoder) count(limit uint64) uint64 {
	v := d.uvarint()
	if v > limit {
		d.fail()
		return 0
	}
	return v
}

// flag reads a byte that is 0 or 1.
func (d *decoder) flag() bool { return d.count(1) == 1 }

func (d *decoder) varint() int64 {
	u := d.uvarint()
	return int64(u>>1) ^ -int64(u&1)
}

// bytes reads a length, and then that many bytes. The result shares the memory of the input.
func (d *decoder) bytes() []byte { return d.fixed(int(d.count(uint64(len(d.rest))))) }

// fixed reads n bytes. The result shares the memory of the input.
func (d *decoder) fixed(n int) []byte {
	if n > len(d.rest) {
		d.fail()
		return nil
	}
	b := d.rest[:n:n]
	d.rest = d.rest[n:]
	return b
}

func (d *decoder) fail() {
	d.bad = true
	d.rest = nil
}

// done returns an error if a field was malformed, or if there are bytes after the last field.
func (d *decoder) done() error {
	if d.bad {
		return fmt.Errorf("fields end early or are malformed: %w", ErrCorrupt)
	}
	if len(d.rest) > 0 {
		return fmt.Errorf("%d bytes too many: %w", len(d.rest), ErrCorrupt)
	}
	return nil
}

// Tags and newest versions of the stored values. Decoders also read all older versions.
const (
	tagRecord   = 'R'
	tagMeta     = 'M'
	tagKeyEntry = 'K'
	tagItem     = 'S'
	tagFence    = 'F'
	tagLife     = 'L'

	recordVersion   = 1
	metaVersion     = 2 // in version 1, each turn is one message, without stored values or alarms
	keyEntryVersion = 2 // version 1 has no turns and no answers
	itemVersion     = 1
	fenceVersion    = 1
	lifeVersion     = 1
)

// Each Append function below appends the stored form of a value to dst and returns the extended
// slice. The Decode function reads it. Its error is ErrCorrupt for damaged bytes and for
// inconsistent values, and ErrFormat for a newer version.

// AppendRecord appends the stored form of a message.
func AppendRecord(dst []byte, r *Record) []byte {
	start := len(dst)
	dst = append(dst, tagRecord, recordVersion)
	dst = binary.AppendUvarint(dst, r.Epoch)
	dst = binary.AppendUvarint(dst, r.Seq)
	dst = binary.AppendVarint(dst, r.Time)
	dst = binary.AppendUvarint(dst, uint64(len(r.Event)))
	dst = append(dst, r.Event...)
	dst = binary.AppendUvarint(dst, uint64(len(r.Data)))
	dst = append(dst, r.Data...)
	return appendChecksum(dst, start)
}

// DecodeRecord reads a message. Its Data shares the memory of b, so b must not change any more.
func DecodeRecord(b []byte) (Record, error) {
	return decode(b, tagRecord, recordVersion, "record", func(d *decoder) (r Record) {
		r.Epoch = d.uvarint()
		r.Seq = d.uvarint()
		r.Time = d.varint()
		r.Event = string(d.bytes())
		r.Data = d.bytes()
		return r
	})
}

// AppendKeyEntry appends the stored form of an idempotency key.
func AppendKeyEntry(dst []byte, e *KeyEntry) []byte {
	start := len(dst)
	dst = append(dst, tagKeyEntry, keyEntryVersion)
	dst = binary.AppendUvarint(dst, uint64(e.Slot))
	dst = append(dst, e.Hash[:]...)
	dst = append(dst, e.Body[:]...)
	dst = binary.AppendUvarint(dst, e.At.Epoch)
	dst = binary.AppendUvarint(dst, e.At.Seq)
	dst = binary.AppendVarint(dst, e.Time)
	dst = binary.AppendUvarint(dst, e.Turn)
	dst = binary.AppendUvarint(dst, uint64(len(e.Answer)))
	dst = append(dst, e.Answer...)
	return appendChecksum(dst, start)
}

// DecodeKeyEntry reads an idempotency key.
func DecodeKeyEntry(b []byte) (KeyEntry, error) {
	return decode(b, tagKeyEntry, keyEntryVersion, "key entry", func(d *decoder) (e KeyEntry) {
		e.Slot = d.uvarint32()
		copy(e.Hash[:], d.fixed(len(e.Hash)))
		copy(e.Body[:], d.fixed(len(e.Body)))
		e.At.Epoch = d.uvarint()
		e.At.Seq = d.uvarint()
		e.Time = d.varint()
		if d.version == 1 {
			e.Turn = e.At.Seq
			return e
		}
		e.Turn = d.uvarint()
		if answer := d.bytes(); len(answer) > 0 {
			e.Answer = bytes.Clone(answer)
		}
		return e
	})
}

// Meta is the head of a room in the form that a store on disk keeps.
type Meta struct {
	Head
	Slots uint32 // how many slots the store uses for the room's messages
}

// AppendMeta appends the stored form of a meta. Its head must be valid.
func AppendMeta(dst []byte, m *Meta) []byte {
	start := len(dst)
	dst = append(dst, tagMeta, metaVersion)
	dst = binary.AppendUvarint(dst, m.Last.Epoch)
	dst = binary.AppendUvarint(dst, m.Last.Seq)
	dst = binary.AppendUvarint(dst, uint64(m.Slots))
	if m.Uneven {
		dst = append(dst, 1)
		dst = binary.AppendUvarint(dst, m.Turn)
		dst = binary.AppendUvarint(dst, uint64(m.Alarm.At))
		dst = binary.AppendUvarint(dst, uint64(m.Alarm.Retry))
		dst = binary.AppendUvarint(dst, m.Items)
		dst = binary.AppendUvarint(dst, m.Bytes)
	} else {
		dst = append(dst, 0) // the other fields are computed from Last
	}
	dst = binary.AppendUvarint(dst, uint64(len(m.Lineage)))
	for _, s := range m.Lineage {
		dst = binary.AppendUvarint(dst, s.Epoch)
		dst = binary.AppendUvarint(dst, s.First)
	}
	return appendChecksum(dst, start)
}

// DecodeMeta reads a meta.
func DecodeMeta(b []byte) (Meta, error) {
	m, err := decode(b, tagMeta, metaVersion, "meta", func(d *decoder) (m Meta) {
		m.Last.Epoch = d.uvarint()
		m.Last.Seq = d.uvarint()
		m.Slots = d.uvarint32()
		m.Uneven = d.version > 1 && d.flag()
		if m.Uneven {
			m.Turn = d.uvarint()
			m.Alarm.At = int64(d.uvarint())
			m.Alarm.Retry = d.uvarint32()
			m.Items = d.uvarint()
			m.Bytes = d.uvarint()
		} else {
			m.Turn = m.Last.Seq
		}
		if n := d.count(MaxSpans); n > 0 {
			m.Lineage = make(Lineage, n)
		}
		for i := range m.Lineage {
			m.Lineage[i] = Span{Epoch: d.uvarint(), First: d.uvarint()}
		}
		return m
	})
	if err != nil {
		return Meta{}, err
	}
	if m.Slots == 0 {
		return Meta{}, fmt.Errorf("decode meta: no slots: %w", ErrCorrupt)
	}
	if err := m.check(); err != nil {
		return Meta{}, fmt.Errorf("decode meta: %w: %w", err, ErrCorrupt)
	}
	return m, nil
}

// DecodeLast reads only the position of the newest message from a meta. It allocates no memory, so
// that it is cheap to read all rooms.
func DecodeLast(b []byte) (Position, error) {
	d, err := checkFrame(b, tagMeta, metaVersion, 0)
	if err != nil {
		return Position{}, fmt.Errorf("decode meta: %w", err)
	}
	p := Position{Epoch: d.uvarint(), Seq: d.uvarint()}
	if d.bad {
		return Position{}, fmt.Errorf("decode meta: %w", ErrCorrupt)
	}
	return p, nil
}

// AppendFence appends the stored form of a fence.
func AppendFence(dst []byte, f *Fence) []byte {
	start := len(dst)
	dst = append(dst, tagFence, fenceVersion)
	for _, v := range []uint64{f.Promised, f.Holder, f.Ring, f.Accepted, f.AcceptedRing, f.Birth} {
		dst = binary.AppendUvarint(dst, v)
	}
	return appendChecksum(dst, start)
}

// DecodeFence reads a fence.
func DecodeFence(b []byte) (Fence, error) {
	f, err := decode(b, tagFence, fenceVersion, "fence", func(d *decoder) (f Fence) {
		for _, v := range []*uint64{&f.Promised, &f.Holder, &f.Ring, &f.Accepted, &f.AcceptedRing, &f.Birth} {
			*v = d.uvarint()
		}
		return f
	})
	if err == nil && !f.valid() {
		return Fence{}, fmt.Errorf("decode fence %+v: %w", f, ErrCorrupt)
	}
	return f, err
}

// AppendLife appends the stored form of a life.
func AppendLife(dst []byte, l Life) []byte {
	start := len(dst)
	dst = append(dst, tagLife, lifeVersion)
	dst = binary.AppendUvarint(dst, l.Epoch)
	dst = binary.AppendUvarint(dst, uint64(len(l.Past)))
	for _, e := range l.Past {
		dst = binary.AppendUvarint(dst, e)
	}
	return appendChecksum(dst, start)
}

// DecodeLife reads a life.
func DecodeLife(b []byte) (Life, error) {
	return decode(b, tagLife, lifeVersion, "life", func(d *decoder) Life {
		l := Life{Epoch: d.uvarint()}
		for range d.count(MaxSpans) {
			l.Past = append(l.Past, d.uvarint())
		}
		return l
	})
}

// AppendItem appends the stored form of an item's value. The key is the one under which the store
// keeps the item, and contains the room and the item's own key. The value can only be decoded with
// the same key.
func AppendItem(dst, key, value []byte) []byte {
	start := len(dst)
	dst = append(dst, tagItem, itemVersion)
	dst = append(dst, value...)
	return appendChecksumFrom(dst, start, crc32.Checksum(key, castagnoli))
}

// DecodeItem reads the value of an item. The value shares the memory of b. If the value was stored
// with another key, the error is ErrCorrupt.
func DecodeItem(b, key []byte) ([]byte, error) {
	d, err := checkFrame(b, tagItem, itemVersion, crc32.Checksum(key, castagnoli))
	if err != nil {
		return nil, fmt.Errorf("decode item: %w", err)
	}
	return d.rest, nil
}
