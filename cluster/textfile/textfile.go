// Package textfile is for Parlor's own use: it reads text files in UTF-8, with or without a byte order
// mark, and in UTF-16 with one, which PowerShell and Notepad write.
package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
)

// ErrEncoding reports content that is neither UTF-8 nor UTF-16 with a byte order mark.
var ErrEncoding = errors.New("not UTF-8 text")

// Decode returns a file's content as UTF-8 without a byte order mark. For other content, the error
// wraps ErrEncoding and has the number of the first wrong line.
func Decode(content []byte) ([]byte, error) {
	text, err := io.ReadAll(NewReader(bytes.NewReader(content)))
	if err != nil {
		return nil, err
	}
	if err := Check(text); err != nil {
		return nil, err
	}
	return text, nil
}

// Check refuses text that is not valid UTF-8 or contains NUL, which UTF-16 without a byte order
// mark does. The error wraps ErrEncoding and has the number of the line.
func Check(text []byte) error {
	number := 0
	for line := range bytes.Lines(text) {
		number++
		if bytes.IndexByte(line, 0) >= 0 {
			return fmt.Errorf("%w: line %d has a NUL character: save the file as UTF-8", ErrEncoding, number)
		}
		if !utf8.Valid(line) {
			return fmt.Errorf("%w: line %d is not UTF-8: save the file as UTF-8", ErrEncoding, number)
		}
	}
	return nil
}

// NewReader returns a reader that removes a byte order mark at the start of r, and converts UTF-16
// to UTF-8 if the mark says so. All other bytes pass at once and unchanged, without a check.
func NewReader(r io.Reader) io.Reader { return &reader{source: bufio.NewReader(r)} }

type reader struct {
	source *bufio.Reader
	text   io.Reader // nil until the first Read
}

// Read implements io.Reader.
func (r *reader) Read(p []byte) (int, error) {
	if r.text == nil {
		r.text = withoutMark(r.source)
	}
	return r.text.Read(p)
}

// withoutMark reads only as many bytes as it needs to recognize a byte order mark. An error of r
// remains for the next read.
func withoutMark(r *bufio.Reader) io.Reader {
	for _, mark := range []struct {
		bytes string
		order unicode.Endianness
	}{
		{"\xff\xfe", unicode.LittleEndian},
		{"\xfe\xff", unicode.BigEndian},
	} {
		if startsWith(r, mark.bytes) {
			return unicode.UTF16(mark.order, unicode.UseBOM).NewDecoder().Reader(r)
		}
	}
	if startsWith(r, "\xef\xbb\xbf") {
		_, _ = r.Discard(3) // they are in the buffer
	}
	return r
}

// startsWith reads at most up to the first different byte.
func startsWith(r *bufio.Reader, prefix string) bool {
	for n := 1; n <= len(prefix); n++ {
		start, err := r.Peek(n)
		if err != nil || start[n-1] != prefix[n-1] {
			return false
		}
	}
	return true
}
