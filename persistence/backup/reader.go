package backup

import (
	"archive/tar"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
)

// Reader reads a backup and checks all of it. Only one goroutine at a time may use it.
type Reader struct {
	header Header
	from   *counter
	tar    *tar.Reader
	zstd   *zstd.Decoder
	name   string // name of the entry that is being read
	begins int64  // offset of that entry in the backup
	packed []byte
	pairs  []byte // the unpacked keys and values of the entry; its memory is reused
	rest   []byte // the part of pairs that Next has not returned yet
	sum    Summary
	damage Damage
	ended  bool
}

// NewReader reads the header of a backup.
func NewReader(r io.Reader) (*Reader, error) {
	decoder, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxEntry))
	if err != nil {
		return nil, err
	}
	from := &counter{from: r}
	b := &Reader{from: from, tar: tar.NewReader(from), zstd: decoder}
	if err := b.entry(); err != nil {
		return nil, err
	}
	if b.name != headerName {
		return nil, fmt.Errorf("%w: it begins with %q and not with %s", ErrDamaged, b.name, headerName)
	}
	if err := json.Unmarshal(b.packed, &b.header); err != nil {
		return nil, b.damaged(err)
	}
	if b.header.Format > Format {
		return nil, fmt.Errorf("%w: it has format %d, and this one reads formats up to %d", ErrFormat, b.header.Format, Format)
	}
	return b, nil
}

// Header returns the header of the backup.
func (r *Reader) Header() Header { return r.header }

// Damage returns what the backup lacks. It is known after Next has returned io.EOF.
func (r *Reader) Damage() Damage { return r.damage }

// Next returns the next key and its value. Both are valid until the next call. After the last key,
// the error is io.EOF if the backup is complete, and otherwise ErrDamaged.
func (r *Reader) Next() (key, value []byte, err error) {
	for len(r.rest) == 0 {
		if err := r.nextEntry(); err != nil {
			return nil, nil, err
		}
	}
	keyBytes, n := binary.Uvarint(r.rest)
	valueBytes, m := binary.Uvarint(r.rest[max(n, 0):])
	if n <= 0 || m <= 0 {
		return nil, nil, r.damaged(errors.New("a length is malformed"))
	}
	pair := r.rest[n+m:]
	if size := uint64(len(pair)); keyBytes > size || valueBytes > size-keyBytes {
		return nil, nil, r.damaged(errors.New("a value is longer than its entry"))
	}
	key, value = pair[:keyBytes:keyBytes], pair[keyBytes:keyBytes+valueBytes]
	r.rest = pair[keyBytes+valueBytes:]
	r.sum.Keys++
	r.sum.Bytes += keyBytes + valueBytes
	return key, value, nil
}

// nextEntry reads the next entry, which has keys and values or is the end.
func (r *Reader) nextEntry() error {
	if r.ended {
		return io.EOF
	}
	if err := r.entry(); err != nil {
		return err
	}
	switch r.name {
	case endName:
		return r.end()
	case damageName:
		if err := json.Unmarshal(r.packed, &r.damage); err != nil {
			return r.damaged(err)
		}
		return nil
	}
	if want := entryName(r.sum.Entries + 1); r.name != want {
		return r.damaged(fmt.Errorf("%s was expected here", want))
	}
	r.sum.Entries++
	var err error
	if r.pairs, err = r.zstd.DecodeAll(r.packed, r.pairs[:0]); err != nil {
		return r.damaged(err)
	}
	r.rest = r.pairs
	return nil
}

// end checks that nothing is missing.
func (r *Reader) end() error {
	var want Summary
	if err := json.Unmarshal(r.packed, &want); err != nil {
		return r.damaged(err)
	}
	if want != r.sum {
		return r.damaged(fmt.Errorf("%d keys and %d bytes were read, and %d keys and %d bytes written",
			r.sum.Keys, r.sum.Bytes, want.Keys, want.Bytes))
	}
	r.ended = true
	r.zstd.Close()
	return io.EOF
}

// entry reads the next entry into packed, and checks it.
func (r *Reader) entry() error {
	r.name, r.begins = "", r.from.read
	h, err := r.tar.Next()
	if err != nil {
		return r.readError(err)
	}
	r.name = h.Name
	if h.Size > maxEntry {
		return r.damaged(fmt.Errorf("it has %d bytes, and the limit is %d", h.Size, maxEntry))
	}
	if int64(cap(r.packed)) < h.Size {
		r.packed = make([]byte, h.Size)
	}
	r.packed = r.packed[:h.Size]
	if _, err := io.ReadFull(r.tar, r.packed); err != nil {
		return r.readError(err)
	}
	if h.PAXRecords[sumRecord] != sumOf(r.packed) {
		return r.damaged(errors.New("its checksum does not match"))
	}
	return nil
}

// readError returns the error for a backup that is incomplete or can't be read.
func (r *Reader) readError(err error) error {
	switch {
	case r.from.err != nil && !errors.Is(r.from.err, io.EOF):
		return fmt.Errorf("read the backup at byte %d: %w", r.from.read, r.from.err)
	case r.from.read == 0:
		return fmt.Errorf("%w: there is nothing in it", ErrDamaged)
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("%w: it was cut off, at byte %d", ErrDamaged, r.from.read)
	}
	return r.damaged(err)
}

// damaged returns an error that says where the backup is damaged.
func (r *Reader) damaged(err error) error {
	what := "the entry"
	if r.name != "" {
		what = r.name
	}
	return fmt.Errorf("%w: %s, which begins at byte %d: %w", ErrDamaged, what, r.begins, err)
}

// counter counts the bytes that were read, and keeps the last error.
type counter struct {
	from io.Reader
	read int64
	err  error
}

func (c *counter) Read(p []byte) (int, error) {
	n, err := c.from.Read(p)
	c.read += int64(n)
	if err != nil {
		c.err = err
	}
	return n, err
}
