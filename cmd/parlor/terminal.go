package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"golang.org/x/term"
)

// printable escapes control characters and invalid bytes, so that published texts can't control the
// terminal. JSON stays JSON with the same meaning, if it was valid UTF-8.
func printable(text string) string {
	var b strings.Builder
	for i, r := range text {
		invalid := r == utf8.RuneError && !strings.HasPrefix(text[i:], string(utf8.RuneError))
		if invalid || unicode.IsControl(r) || changesDirection(r) {
			fmt.Fprintf(&b, `\u%04x`, r)
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

// changesDirection reports whether a character changes the direction of the text around it.
func changesDirection(r rune) bool {
	return '\u202A' <= r && r <= '\u202E' || '\u2066' <= r && r <= '\u2069'
}

// encodeJSON returns v as JSON, without escapes for HTML. Encoding v must not fail.
func encodeJSON(v any) []byte {
	var buf bytes.Buffer
	enc := json.NewEncoder(&buf)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(v)
	return bytes.TrimSpace(buf.Bytes())
}

// jsonLine returns v as printable JSON without a line end.
func jsonLine(v any) string { return printable(string(encodeJSON(v))) }

// isTerminal reports whether a reader or writer is a terminal.
func isTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && f != nil && term.IsTerminal(int(f.Fd()))
}

const (
	progressPause = 200 * time.Millisecond // minimum time between two updates
	progressEvery = 64                     // number of steps between two checks of the time
)

// progress shows the progress of a long task on a terminal. It shows nothing on other outputs.
type progress struct {
	mu    sync.Mutex // lets several goroutines call Write
	w     io.Writer  // nil if it is not a terminal
	begun time.Time
	shown time.Time
	count int   // number of rooms
	bytes int64 // number of bytes read or written
	total int64 // total number of bytes; 0 if unknown
}

func newProgress(w io.Writer) *progress {
	now := time.Now()
	p := &progress{begun: now, shown: now}
	if isTerminal(w) {
		p.w = w
	}
	return p
}

// step counts one room.
func (p *progress) step() {
	p.count++
	if p.w != nil && p.count%progressEvery == 0 && p.due() {
		fmt.Fprintf(p.w, "\r%d rooms, %.0f a second\x1b[K", p.count, float64(p.count)/p.seconds())
	}
}

// Write counts bytes. It implements io.Writer for io.TeeReader and io.MultiWriter.
func (p *progress) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bytes += int64(len(b))
	if p.w != nil && p.due() {
		of := ""
		if p.total > 0 {
			of = fmt.Sprintf(" of %s", byteCount(p.total))
		}
		fmt.Fprintf(p.w, "\r%s%s, %s a second\x1b[K", byteCount(p.bytes), of, byteCount(int64(float64(p.bytes)/p.seconds())))
	}
	return len(b), nil
}

// due reports whether to show an update.
func (p *progress) due() bool {
	now := time.Now()
	if now.Sub(p.shown) < progressPause {
		return false
	}
	p.shown = now
	return true
}

func (p *progress) seconds() float64 { return time.Since(p.begun).Seconds() }

// done clears the line.
func (p *progress) done() {
	if p.w != nil && p.shown != p.begun {
		fmt.Fprint(p.w, "\r\x1b[K")
	}
}

// byteCount formats a number of bytes.
func byteCount(n int64) string {
	const unit = 1000
	if n < unit {
		return fmt.Sprintf("%d bytes", n)
	}
	value, names := float64(n)/unit, "kMGTPE"
	for value >= unit {
		value, names = value/unit, names[1:]
	}
	return fmt.Sprintf("%.1f %cB", value, names[0])
}

// stdinFile returns the file of standard input, or nil.
func (p process) stdinFile() *os.File {
	r := p.stdin
	if i, ok := r.(interruptible); ok {
		r = i.r
	}
	f, _ := r.(*os.File)
	return f
}

// announceInput asks for input if standard input is a terminal.
func (p process) announceInput(what string) {
	if !isTerminal(p.stdinFile()) {
		return
	}
	end := "Ctrl-D"
	if runtime.GOOS == "windows" {
		end = "Ctrl-Z and Enter"
	}
	fmt.Fprintf(p.stderr, "Type %s; %s ends the input.\n", what, end)
}

// interruptible is a reader for input that may never come. Read fails when ctx has ended. A Read
// that is in progress then continues in the background, and its data is lost.
type interruptible struct {
	ctx context.Context
	r   io.Reader
}

// Read implements io.Reader. Use it from one goroutine at a time.
func (i interruptible) Read(p []byte) (int, error) {
	errInterrupted := errors.New("interrupted")
	if i.ctx.Err() != nil {
		return 0, errInterrupted
	}
	type result struct {
		bytes []byte
		err   error
	}
	results := make(chan result, 1)
	own := make([]byte, len(p)) // p belongs to the caller when Read has returned
	go func() {
		n, err := i.r.Read(own)
		results <- result{own[:n], err}
	}()
	select {
	case r := <-results:
		return copy(p, r.bytes), r.err
	case <-i.ctx.Done():
		return 0, errInterrupted
	}
}

// asJSON returns data if it is JSON, else as a JSON string.
func asJSON(data []byte) json.RawMessage {
	if json.Valid(data) {
		return data
	}
	text, _ := json.Marshal(string(data)) // encoding a string never fails
	return text
}

func orDash(text string) string { return cmp.Or(text, "-") }
