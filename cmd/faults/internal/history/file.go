package history

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"sync"
	"time"
)

// maxLine is the maximum length of a line that is read, in bytes. The longest lines are replicas of
// rooms that keep a thousand messages.
const maxLine = 4 << 20

// ErrMalformed reports a line that does not belong to a history.
var ErrMalformed = errors.New("malformed history")

// Recorder writes a history during the run. It is safe for concurrent use.
type Recorder struct {
	began time.Time // static; contains the monotonic clock

	mu   sync.Mutex
	file io.WriteCloser // guarded by mu
	out  *bufio.Writer  // guarded by mu
	err  error          // guarded by mu; the first error of a write
}

// NewRecorder returns a Recorder that writes to w, and closes w at the end. Its clock starts now.
func NewRecorder(w io.WriteCloser) *Recorder {
	return &Recorder{began: time.Now(), file: w, out: bufio.NewWriterSize(w, 256<<10)}
}

// Now returns the time since the start of the run.
func (r *Recorder) Now() int64 { return int64(time.Since(r.began)) }

// Record writes an entry: a value of one of this package's types, not a pointer. It returns no error,
// Close does. So if the history can't be written, the run continues and stops its nodes properly,
// but it is not checked.
func (r *Recorder) Record(entry any) {
	text, err := json.Marshal(map[string]any{keyOf(reflect.TypeOf(entry)): entry})
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err != nil {
		return
	}
	if err == nil {
		_, err = r.out.Write(append(text, '\n'))
	}
	r.err = err
}

// Phase records that a phase begins now.
func (r *Recorder) Phase(name PhaseName) { r.Record(Phase{Name: name, Time: r.Now()}) }

// Fail records something that should not have happened.
func (r *Recorder) Fail(format string, args ...any) {
	r.Record(Failure{Time: r.Now(), Text: fmt.Sprintf(format, args...)})
}

// Close writes what is buffered, and returns the first error of all writes. Nothing may be recorded
// after it.
func (r *Recorder) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	err := errors.Join(r.err, r.out.Flush(), r.file.Close())
	if err != nil {
		return fmt.Errorf("write history: %w", err)
	}
	return nil
}

// Read reads a history. If the last line is incomplete, Read ignores it and sets Truncated.
func Read(r io.Reader) (*History, error) {
	in := bufio.NewReaderSize(r, maxLine)
	h := new(History)
	for n := 1; ; n++ {
		text, err := in.ReadSlice('\n')
		if errors.Is(err, io.EOF) {
			h.Truncated = len(text) > 0
			return h, nil
		}
		if errors.Is(err, bufio.ErrBufferFull) {
			return nil, fmt.Errorf("%w: line %d is longer than %d bytes", ErrMalformed, n, maxLine)
		}
		if err != nil {
			return nil, fmt.Errorf("read history, line %d: %w", n, err)
		}
		if err := h.add(text); err != nil {
			return nil, fmt.Errorf("%w: line %d: %w", ErrMalformed, n, err)
		}
	}
}

// keyOf returns the key for entries of a type. Each line is a JSON object with only this key. It is
// the name of the type, with two exceptions.
func keyOf(t reflect.Type) string {
	return cmp.Or(map[string]string{"Replica": "Copy", "BrokerRecord": "Handed"}[t.Name()], t.Name())
}

// add decodes a line and adds its entry to the field of h for that type.
func (h *History) add(text []byte) error {
	var line map[string]json.RawMessage
	if err := json.Unmarshal(text, &line); err != nil {
		return err
	}
	if len(line) != 1 {
		return ErrMalformed
	}
	all := reflect.ValueOf(h).Elem()
	for name, entry := range line {
		for i := range all.NumField() {
			list := all.Field(i)
			if list.Type().Name() == name { // Run, which exists only once
				return json.Unmarshal(entry, list.Addr().Interface())
			}
			if list.Kind() == reflect.Slice && keyOf(list.Type().Elem()) == name {
				one := reflect.New(list.Type().Elem())
				err := json.Unmarshal(entry, one.Interface())
				list.Set(reflect.Append(list, one.Elem()))
				return err
			}
		}
	}
	return ErrMalformed
}
