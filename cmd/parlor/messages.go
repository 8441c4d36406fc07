package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/parlor-sse/parlor/cluster/textfile"
)

const (
	// maxMessage is the maximum size of a line of text and of a JSON object, in bytes. The
	// limit of servers is lower, and their answer says what it is.
	maxMessage = 1 << 20
	// maxInput is the maximum size of an array of objects, in bytes. The whole array is
	// checked before the first object is sent.
	maxInput = 64 << 20
)

// inputForm is the form of messages that the user has chosen.
type inputForm int

const (
	anyForm     inputForm = iota // JSON objects, and other lines as text
	onlyText                     // each line is text
	onlyObjects                  // only JSON objects
)

// message is a message to publish.
type message struct {
	body []byte // a JSON object
	line int    // the line where it begins, from 1
	part int    // 1 for the first message that begins in this line, 2 for the next
	text bool   // it was text and not JSON
}

// key returns the Idempotency-Key of the message, made from that of the whole input. Without one it
// returns "", which means a random key.
func (m message) key(all string) string {
	if all == "" {
		return ""
	}
	if m.part > 1 {
		return fmt.Sprintf("%s-%d.%d", all, m.line, m.part)
	}
	return fmt.Sprintf("%s-%d", all, m.line)
}

// messageBody returns the JSON object to publish for a message from the command line.
func messageBody(text string, form inputForm) ([]byte, error) {
	text = strings.TrimPrefix(text, "\ufeff")
	if !utf8.ValidString(text) {
		return nil, errors.New("it is not UTF-8 text")
	}
	start := strings.TrimSpace(text)
	if form == onlyText || start == "" || !beginsObjects([]byte(start)) {
		if form == onlyObjects {
			return nil, errors.New("it is not a JSON object")
		}
		return textObject([]byte(text)), nil
	}
	in := newMessageReader(strings.NewReader(start), form)
	found, err := in.next()
	if err != nil {
		return nil, err
	}
	if _, err := in.next(); len(found) != 1 || err != io.EOF {
		return nil, errors.New("it has more than one JSON object: use standard input for several messages, or --text to send it as text")
	}
	return found[0].body, nil
}

// messageReader finds messages in any input: lines of text, lines of JSON, JSON objects over
// several lines, and arrays of objects.
type messageReader struct {
	form inputForm
	raw  *bufio.Reader // the input
	text *bufio.Reader // the input converted to UTF-8
	line int           // number of the last line that was read
}

func newMessageReader(r io.Reader, form inputForm) *messageReader {
	// The buffer has the size of a pipe.
	raw := bufio.NewReaderSize(r, 64<<10)
	return &messageReader{form: form, raw: raw, text: bufio.NewReaderSize(textfile.NewReader(raw), 64<<10)}
}

// next returns the messages in the next line that is not blank. If JSON begins there, it reads more
// lines until the JSON ends. At the end of the input the error is io.EOF.
func (m *messageReader) next() ([]message, error) {
	for {
		line, err := m.readLine()
		if err != nil {
			return nil, err
		}
		switch start := bytes.TrimSpace(line); {
		case len(start) == 0:
		case m.form != onlyText && beginsObjects(start):
			return m.objects(line)
		case m.form == onlyObjects:
			return nil, fmt.Errorf("line %d is not a JSON object", m.line)
		case len(line) > maxMessage:
			return nil, errTooLong(m.line)
		default:
			return textMessages(line, m.line), nil
		}
	}
}

// textMessages returns the message in a line of text. If the line has carriage returns inside, as
// in the files "CSV (Macintosh)" of Excel, each part is a message.
func textMessages(line []byte, number int) (found []message) {
	for part := range bytes.SplitSeq(line, []byte("\r")) {
		if len(bytes.TrimSpace(part)) > 0 {
			found = append(found, message{body: textObject(part), line: number, part: len(found) + 1, text: true})
		}
	}
	return found
}

// mayBlock reports whether next may have to wait for more input.
func (m *messageReader) mayBlock() bool {
	for _, r := range []*bufio.Reader{m.text, m.raw} {
		if here, _ := r.Peek(r.Buffered()); bytes.IndexByte(here, '\n') >= 0 {
			return false
		}
	}
	return true
}

// readLine returns the next line without its end. It also removes a byte order mark, which may be
// in the middle of joined files.
func (m *messageReader) readLine() ([]byte, error) {
	var line []byte
	for {
		part, err := m.text.ReadSlice('\n')
		line = append(line, part...)
		if len(line) > maxInput {
			return nil, fmt.Errorf("line %d is longer than %d MiB", m.line+1, maxInput>>20)
		}
		if err == nil || err == io.EOF && len(line) > 0 {
			break
		}
		if err == io.EOF {
			return nil, err
		}
		if !errors.Is(err, bufio.ErrBufferFull) {
			return nil, fmt.Errorf("standard input: %w", err)
		}
	}
	m.line++
	if bytes.IndexByte(line, 0) >= 0 {
		return nil, fmt.Errorf("line %d has a NUL character, so the input may be UTF-16 without a byte order mark: convert it to UTF-8", m.line)
	}
	if !utf8.Valid(line) {
		return nil, fmt.Errorf("line %d is not UTF-8 text: convert it to UTF-8, for example with iconv -f WINDOWS-1252 -t UTF-8", m.line)
	}
	line = bytes.TrimPrefix(line, []byte("\ufeff"))
	line = bytes.TrimSuffix(line, []byte("\n"))
	return bytes.TrimSuffix(line, []byte("\r")), nil
}

// beginsObjects reports whether a line looks like a JSON object or an array of objects. A line such
// as [INFO] or [1] is text.
func beginsObjects(start []byte) bool {
	if inner, array := bytes.CutPrefix(start, []byte("[")); array {
		inner = bytes.TrimSpace(inner)
		return len(inner) == 0 || inner[0] == '{' || string(inner) == "]"
	}
	return start[0] == '{'
}

// objects returns the objects that begin in the line, which is the last one that was read.
func (m *messageReader) objects(line []byte) ([]message, error) {
	j := &jsonLines{source: m, text: append(line, '\n'), first: m.line, line: m.line}
	for {
		if err := j.read(); err != nil {
			return nil, err
		}
		// Objects that were copied from an array end with a comma.
		rest := bytes.TrimLeft(j.text[j.at:], " \t\r\n")
		rest = bytes.TrimLeft(bytes.TrimPrefix(rest, []byte(",")), " \t\r\n")
		if len(rest) == 0 {
			return j.found, nil
		}
		j.advance(len(j.text) - len(rest))
		if !beginsObjects(rest) {
			return nil, j.errorAt(j.at, errors.New("there is something after a JSON object"))
		}
	}
}

func errTooLong(line int) error {
	return fmt.Errorf("line %d is longer than %d KiB, more than any server accepts", line, maxMessage>>10)
}

// textObject returns the JSON object {"message": TEXT}.
func textObject(text []byte) []byte { return encodeJSON(map[string]string{"message": string(text)}) }

// jsonLines finds JSON objects that begin in a line. It reads more lines if it needs them.
type jsonLines struct {
	source   *messageReader
	err      error  // an error of source other than io.EOF
	text     []byte // the lines that were read
	consumed int    // number of bytes of text that the decoder has read
	first    int    // number of the first line in text
	at       int    // index in text where the next value begins
	line     int    // number of the line at this index
	found    []message
}

// read finds the object, or the objects of the array, that begins at j.at.
func (j *jsonLines) read() error {
	start := j.at
	j.consumed = start
	dec := jsontext.NewDecoder(j)
	if dec.PeekKind() != '[' {
		return j.object(dec, start)
	}
	_, _ = dec.ReadToken() // the [ that PeekKind has found
	for dec.PeekKind() == '{' {
		if err := j.object(dec, start); err != nil {
			return err
		}
	}
	if dec.PeekKind() != ']' {
		value, err := dec.ReadValue()
		if err != nil {
			return j.failed(start, err)
		}
		return j.errorAt(start+int(dec.InputOffset())-len(value), errors.New("the array has an element that is not an object"))
	}
	_, _ = dec.ReadToken() // the ]
	j.advance(start + int(dec.InputOffset()))
	return nil
}

// object finds the next object. The decoder began to read at start.
func (j *jsonLines) object(dec *jsontext.Decoder, start int) error {
	value, err := dec.ReadValue()
	if err != nil {
		return j.failed(start, err)
	}
	end := start + int(dec.InputOffset())
	j.advance(end - len(value))
	if len(value) > maxMessage {
		return errTooLong(j.line)
	}
	m := message{line: j.line, part: 1}
	if n := len(j.found); n > 0 && j.found[n-1].line == m.line {
		m.part = j.found[n-1].part + 1
	}
	j.advance(end)
	if j.line == m.line {
		m.body = bytes.Clone(value)
	} else {
		// Without its indentation the message may be small enough for the server.
		var compact bytes.Buffer
		_ = json.Compact(&compact, value) // value is valid
		m.body = compact.Bytes()
	}
	j.found = append(j.found, m)
	return nil
}

// advance moves j.at and j.line forward.
func (j *jsonLines) advance(to int) {
	j.line += bytes.Count(j.text[j.at:to], []byte("\n"))
	j.at = to
}

// Read implements io.Reader for the decoder, line by line.
func (j *jsonLines) Read(p []byte) (int, error) {
	if j.consumed == len(j.text) {
		line, err := j.source.readLine()
		if err == nil && len(j.text)+len(line) > maxInput {
			err = fmt.Errorf("line %d: the JSON that ends here is larger than %d MiB: write one object a line", j.source.line, maxInput>>20)
		}
		if err != nil {
			if err != io.EOF {
				j.err = err
			}
			return 0, err
		}
		j.text = append(append(j.text, line...), '\n')
	}
	n := copy(p, j.text[j.consumed:])
	j.consumed += n
	return n, nil
}

// failed explains an error of the decoder, which began to read at start.
func (j *jsonLines) failed(start int, err error) error {
	var syntax *jsontext.SyntacticError
	switch {
	case j.err != nil:
		return j.err
	case errors.Is(err, io.ErrUnexpectedEOF):
		return j.errorAt(start, errors.New("the value that begins here has no end"))
	case errors.As(err, &syntax):
		return j.errorAt(start+int(syntax.ByteOffset), syntax.Err)
	}
	return j.errorAt(start, err)
}

// errorAt returns an error with the place in the input and a hint.
func (j *jsonLines) errorAt(at int, why error) error {
	line := j.first + bytes.Count(j.text[:at], []byte("\n"))
	begin := bytes.LastIndexByte(j.text[:at], '\n') + 1
	return fmt.Errorf("line %d, character %d: %w: correct the JSON, or use --text to send it as text",
		line, utf8.RuneCount(j.text[begin:at])+1, why)
}
