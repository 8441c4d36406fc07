// Package object checks JSON objects from outside. It accepts only those that all parsers read in
// the same way.
package object

import (
	"bytes"
	"strconv"

	"github.com/go-json-experiment/json/jsontext"
)

// MaxDepth is how deep objects and arrays may be nested.
const MaxDepth = 64

// Malformed is the error for a text that Parse refuses. It says what is wrong.
type Malformed string

// Error implements error.
func (m Malformed) Error() string { return "not a JSON object: " + string(m) }

// byteOrderMark is what some editors and programs write before UTF-8. Readers may ignore it (RFC
// 8259, section 8.1).
var byteOrderMark = []byte("\xef\xbb\xbf")

// Parse checks that src is exactly one JSON object that all parsers read in the same way. It
// returns the object without white space between its parts. The order of keys, the escapes and the
// text of numbers do not change. Parse refuses
//
//   - text that is not UTF-8,
//   - escapes of half a surrogate pair,
//   - keys that an object has twice,
//   - numbers that are too large for a float64,
//   - objects and arrays that are nested deeper than MaxDepth, and
//   - anything but white space after the object.
//
// A byte order mark at the beginning is ignored.
//
// Stamped reports whether the object itself has the key timestamp, with any value.
//
// The result shares no bytes with src. The error is a Malformed. Parse may be called from any
// goroutine.
func Parse(src []byte) (object []byte, stamped bool, err error) {
	src = bytes.TrimPrefix(src, byteOrderMark)
	if why := notText(src); why != "" {
		return nil, false, Malformed(why)
	}
	if deeper(src, MaxDepth) {
		return nil, false, Malformed("it nests deeper than " + strconv.Itoa(MaxDepth))
	}
	object, err = jsontext.AppendFormat(make([]byte, 0, len(src)), src, jsontext.PreserveRawStrings(true))
	if err != nil {
		return nil, false, Malformed(explain(src, err))
	}
	if object[0] != '{' {
		return nil, false, Malformed(whatElse(object))
	}
	stamped, tooLarge := scan(object)
	if tooLarge != nil {
		return nil, false, Malformed("the number " + clip(string(tooLarge)) + " is too large")
	}
	if len(object) < cap(object)/2 { // rooms count only the length against their memory
		object = bytes.Clone(object)
	}
	return object, stamped, nil
}
