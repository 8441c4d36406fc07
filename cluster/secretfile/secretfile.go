// Package secretfile is for Parlor's own use: it reads files with secrets such as keys. It refuses
// files that other users can access, and content that is probably not a secret.
package secretfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"regexp"
	"runtime"
	"strings"
	"unicode"
	"unicode/utf8"
)

var (
	// ErrTooLarge reports a file that is larger than allowed.
	ErrTooLarge = errors.New("file is too large")
	// ErrExposed reports a file that other users can read or write.
	ErrExposed = errors.New("the file contains a secret, but other users can read or write it")
)

// Read returns the content of a file, or ErrTooLarge. It first calls check, if not nil, with the
// info of the open file, and returns its error unchanged.
func Read(file string, maxSize int64, check func(fs.FileInfo) error) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if check != nil {
		info, err := f.Stat()
		if err != nil {
			return nil, err
		}
		if err := check(info); err != nil {
			return nil, err
		}
	}
	content, err := io.ReadAll(io.LimitReader(f, maxSize+1))
	if err != nil {
		return nil, err
	}
	if int64(len(content)) > maxSize {
		return nil, ErrTooLarge
	}
	return content, nil
}

// Closed is a check for Read. It returns ErrExposed with the file's mode if other users can read or
// write the file.
//
// Only the owner may have access, with one exception. A process that does not run as root accepts a
// file that belongs to root and is readable for its group (mode 0440 or 0640). Orchestrators
// provide secrets like this: the process can only read the file through the group, and can't change
// its mode.
//
// On Windows, files have no mode, so there is no check.
func Closed(info fs.FileInfo) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	owner, known := ownerOf(info)
	mode := info.Mode().Perm()
	if exposed(mode, known && owner == 0, os.Geteuid() == 0) {
		return fmt.Errorf("%w: its mode is %04o and should be 0600", ErrExposed, mode)
	}
	return nil
}

// exposed reports whether other users have access, for a file that may belong to root and a process
// that may run as root.
func exposed(mode fs.FileMode, ofRoot, asRoot bool) bool {
	if mode&0o077 == 0 {
		return false
	}
	forGroup := mode == 0o440 || mode == 0o640
	return !forGroup || !ofRoot || asRoot
}

// ErrNotSecret reports content that is not exactly one secret. The error that wraps it gives the
// reason, but contains no part of the content.
var ErrNotSecret = errors.New("not a secret")

// Secret returns the secret in the content of a file. This is one line of text, without a byte
// order mark and without the line end, or the whole content if it is binary.
//
// It refuses what editors or tools may have added, because this would silently change the secret:
// another encoding, quotes, spaces, empty lines and more lines. Only base64 and hexadecimal digits
// may have several lines, as openssl prints them.
func Secret(content []byte) ([]byte, error) {
	content = bytes.TrimPrefix(content, []byte("\ufeff"))
	text := bytes.TrimSuffix(bytes.TrimSuffix(content, []byte("\n")), []byte("\r"))
	if binary(content) {
		err := otherEncoding(content)
		if err == nil && len(text) < len(content) {
			err = notSecret("it is binary and ends with a line end, which may or may not belong to it: remove the last byte (truncate -s -1 FILE), or use a secret that is text")
		}
		return content, err
	}
	return text, checkLine(string(text))
}

// checkLine refuses text that contains more than a secret.
func checkLine(text string) error {
	trimmed := strings.TrimFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) })
	switch {
	case trimmed == "" && text != "":
		return notSecret("it contains only white space")
	case strings.HasSuffix(text, "\n"), strings.HasPrefix(strings.TrimLeft(text, "\r"), "\n"):
		return notSecret("it has a blank line before or after the secret: remove it")
	case len(trimmed) < len(text):
		return notSecret("it has a space or an invisible character before or after the secret: remove it")
	case quoted(text):
		return notSecret("the secret is in quotes: remove them")
	case strings.ContainsAny(text, "\r\n") && !wrapped(text):
		return notSecret("it has more than one line: a secret is one line")
	}
	return nil
}

func notSecret(reason string) error { return fmt.Errorf("%w: %s", ErrNotSecret, reason) }

// binary reports whether bytes are not text.
func binary(b []byte) bool {
	return !utf8.Valid(b) || bytes.ContainsFunc(b, func(r rune) bool { return unicode.IsControl(r) && !strings.ContainsRune("\t\r\n", r) })
}

// otherEncoding refuses text in another encoding than UTF-8. Random bytes do not contain so many
// zeros or letters.
func otherEncoding(b []byte) error {
	zeros, printed, control := 0, 0, 0
	for _, c := range b {
		switch {
		case c == 0:
			zeros++
		case ' ' <= c && c <= '~':
			printed++
		case c < ' ' && c != '\t' && c != '\r' && c != '\n':
			control++
		}
	}
	switch {
	case zeros > 4+len(b)/8:
		return notSecret("it is text in UTF-16, or other data with many zeros: save it as UTF-8")
	case zeros+control == 0 && printed >= len(b)*3/4:
		return notSecret("it is text in another encoding: save it as UTF-8")
	}
	return nil
}

// quoted reports whether a text is in quotes.
func quoted(text string) bool {
	for _, pair := range []string{`""`, `''`, "``", "“”", "„“", "‘’", "«»"} {
		first, size := utf8.DecodeRuneInString(pair)
		if len(text) > 1 && strings.HasPrefix(text, string(first)) && strings.HasSuffix(text, pair[size:]) {
			return true
		}
	}
	return false
}

// wrappedDigits matches several lines of base64 or hexadecimal digits.
var wrappedDigits = regexp.MustCompile(`^([A-Za-z0-9+/]+\r?\n)+[A-Za-z0-9+/]+={0,2}$`)

// wrapped reports whether a text is one number in several lines of the same length. The last one
// may be shorter.
func wrapped(text string) bool {
	if !wrappedDigits.MatchString(text) {
		return false
	}
	lines := strings.Split(strings.ReplaceAll(text, "\r", ""), "\n")
	width := len(lines[0])
	for _, line := range lines[:len(lines)-1] {
		if len(line) != width {
			return false
		}
	}
	return width >= minWidth && len(lines[len(lines)-1]) <= width
}

// minWidth is the minimum length of such a line. A line of xxd has 60 digits, one of openssl 64,
// and one of base64 76.
const minWidth = 60
