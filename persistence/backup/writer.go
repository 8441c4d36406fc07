package backup

import (
	"archive/tar"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/klauspost/compress/zstd"
)

// Writer writes a backup. Only one goroutine at a time may use it.
type Writer struct {
	header  Header
	tar     *tar.Writer
	zstd    *zstd.Encoder
	pending []byte // keys and values of the next entry
	packed  []byte // memory for the compressed entry
	sum     Summary
}

// NewWriter begins a backup and writes its header. It sets Header.Format.
func NewWriter(w io.Writer, h Header) (*Writer, error) {
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1))
	if err != nil {
		return nil, err
	}
	h.Format = Format
	b := &Writer{header: h, tar: tar.NewWriter(w), zstd: encoder}
	return b, b.writeJSON(headerName, h)
}

// Put adds a key and its value, and does not keep the slices. The keys must be in ascending order.
func (w *Writer) Put(key, value []byte) error {
	w.pending = binary.AppendUvarint(w.pending, uint64(len(key)))
	w.pending = binary.AppendUvarint(w.pending, uint64(len(value)))
	w.pending = append(append(w.pending, key...), value...)
	w.sum.Keys++
	w.sum.Bytes += uint64(len(key) + len(value))
	if len(w.pending) < entryBytes {
		return nil
	}
	return w.flush()
}

// flush writes the pending keys and values as an entry.
func (w *Writer) flush() error {
	if len(w.pending) == 0 {
		return nil
	}
	w.packed = w.zstd.EncodeAll(w.pending, w.packed[:0])
	w.pending = w.pending[:0]
	w.sum.Entries++
	return w.entry(entryName(w.sum.Entries), w.packed)
}

// Close completes the backup. Without Close, the backup is incomplete, and a Reader refuses it.
func (w *Writer) Close() error { return w.CloseWith(Damage{}) }

// CloseWith is Close for a backup that may lack something.
func (w *Writer) CloseWith(d Damage) error {
	if err := w.flush(); err != nil {
		return err
	}
	if !d.IsZero() {
		if err := w.writeJSON(damageName, d); err != nil {
			return err
		}
	}
	if err := w.writeJSON(endName, w.sum); err != nil {
		return err
	}
	if err := w.tar.Close(); err != nil {
		return fmt.Errorf("write the end: %w", err)
	}
	return w.zstd.Close()
}

func (w *Writer) writeJSON(name string, v any) error {
	content, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return w.entry(name, append(content, '\n'))
}

func (w *Writer) entry(name string, content []byte) error {
	err := w.tar.WriteHeader(&tar.Header{
		Name: name, Size: int64(len(content)), Mode: 0o600, ModTime: w.header.Created.Truncate(time.Second),
		Format: tar.FormatPAX, PAXRecords: map[string]string{sumRecord: sumOf(content)},
	})
	if err == nil {
		_, err = w.tar.Write(content)
	}
	if err == nil {
		err = w.tar.Flush()
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return nil
}
