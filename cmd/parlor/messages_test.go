package main

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"unicode/utf16"
)

// readAll returns the messages of an input with their keys, one in each line.
func readAll(r io.Reader, form inputForm) (string, error) {
	var all strings.Builder
	for in := newMessageReader(r, form); ; {
		found, err := in.next()
		for _, m := range found {
			fmt.Fprintf(&all, "%s %s\n", m.key("k"), m.body)
		}
		if err == io.EOF {
			return all.String(), nil
		}
		if err != nil {
			return all.String(), err
		}
	}
}

func TestMessages(t *testing.T) {
	inUTF16 := func(text string) string {
		var b strings.Builder
		for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
			b.Write([]byte{byte(unit), byte(unit >> 8)})
		}
		return b.String()
	}
	one, two := "k-1 {\"n\":1}\n", "k-2 {\"n\":2}\n"
	for name, tc := range map[string]struct {
		form        inputForm
		input, want string
	}{
		"JSON lines":            {anyForm, "{\"n\":1}\r\n{\"n\":2}\r\n", one + two},
		"a byte order mark":     {anyForm, "\ufeff{\"n\":1}\n{\"n\":2}", one + two},
		"files that are joined": {anyForm, "\ufeff{\"n\":1}\n\ufeff{\"n\":2}", one + two},
		"UTF-16":                {anyForm, inUTF16("{\"n\":1}\r\n{\"n\":2}\r\n"), one + two},
		"commas after objects":  {anyForm, "{\"n\":1},\n{\"n\":2}, \n", one + two},
		"two objects in a line": {anyForm, `{"n":1} {"n":2}`, one + "k-1.2 {\"n\":2}\n"},
		"indented objects":      {anyForm, "{\n \"a\": \"b c\"\n}\n\n{\n}\n", "k-1 {\"a\":\"b c\"}\nk-5 {}\n"},
		"an array":              {anyForm, "[\n{\"n\":1},\n{\"n\":2}\n]\nend", "k-2 {\"n\":1}\nk-3 {\"n\":2}\nk-5 {\"message\":\"end\"}\n"},
		"an array in a line":    {anyForm, `[{"n":1},{"n":2}]`, one + "k-1.2 {\"n\":2}\n"},
		"an empty array":        {anyForm, "[ ]", ""},
		"text in brackets":      {anyForm, "[INFO] a\n[1]\n", "k-1 {\"message\":\"[INFO] a\"}\nk-2 {\"message\":\"[1]\"}\n"},
		"spaces":                {anyForm, "a: \n\n  b\n", "k-1 {\"message\":\"a: \"}\nk-3 {\"message\":\"  b\"}\n"},
		"lines of old Macs":     {anyForm, "a,b\r1,2\r\r", "k-1 {\"message\":\"a,b\"}\nk-1.2 {\"message\":\"1,2\"}\n"},
		"JSON lines of these":   {anyForm, "{\"n\":1}\r{\"n\":2}\r", one + "k-1.2 {\"n\":2}\n"},
		"text that looks like":  {onlyText, "{\"n\":1}\n[\n", "k-1 {\"message\":\"{\\\"n\\\":1}\"}\nk-2 {\"message\":\"[\"}\n"},
		"long numbers, escapes": {anyForm, `{"n":12345678901234567890.10,"e":"\u00e4\/"}`, "k-1 {\"n\":12345678901234567890.10,\"e\":\"\\u00e4\\/\"}\n"},
	} {
		if got, err := readAll(strings.NewReader(tc.input), tc.form); got != tc.want || err != nil {
			t.Errorf("%s: got\n%s%v, want\n%s", name, got, err, tc.want)
		}
	}
}

func TestInvalidMessages(t *testing.T) {
	for input, want := range map[string]string{
		"ok\n{'n':1}":            "line 2, character 2: invalid character",
		"{\n \"a\": 1,\n}":       "line 3, character 1: invalid character",
		"{\"ä\":1} x":            "line 1, character 9: there is something after",
		"ok\n{\"a\":\n1":         "line 2, character 1: the value that begins here has no end",
		"[\n{},\n1]":             "line 3, character 1: the array has an element that is not an object",
		"[{},\n{}":               "line 1, character 1: the value that begins here has no end",
		"[{},]":                  "line 1, character 4: invalid character ','",
		`{"a":1,"a":2}`:          "line 1, character 8: duplicate",
		"ok\ncaf\xe9":            "line 2 is not UTF-8",
		"{\"a\":\n\"caf\xe9\"}":  "line 2 is not UTF-8",
		"\xe9\x00t\x00\xe9\x00":  "line 1 has a NUL character",
		"o\x00k\x00":             "line 1 has a NUL character",
		strings.Repeat("x", 2e6): "line 1 is longer than 1024 KiB",
		"{\"a\":\"" + strings.Repeat("x", 2e6) + "\"}": "line 1 is longer than 1024 KiB",
	} {
		if _, err := readAll(strings.NewReader(input), anyForm); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%.20q: %v, want %s", input, err, want)
		}
	}
}

// TestMessagesDoNotWait reads messages before the source has sent more.
func TestMessagesDoNotWait(t *testing.T) {
	source, sender := io.Pipe()
	in := newMessageReader(source, anyForm)
	for _, text := range []string{"a\n", "{\"b\":\n1}\n", "[{}]\n"} {
		go func() { _, _ = io.WriteString(sender, text) }()
		if found, err := in.next(); len(found) != 1 || err != nil || !in.mayBlock() {
			t.Errorf("%q: %v, %v", text, found, err)
		}
	}
}
