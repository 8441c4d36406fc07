package serve

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Values often have something around them that does not belong to them: quotes that a shell or
// another format would have removed, line ends of another system, or comments. The functions of
// this file remove them where that is clear, and refuse ambiguous values. So no server starts with a
// value that its operator did not mean.

// set stores one value of the input.
func (f field) set(in input, value string) error {
	value = trim(value)
	if short := withoutComment(value, f.list); short != value && !in.fromShell {
		if _, err := f.parse(value); err == nil {
			return fmt.Errorf("%q may end with a comment: remove %q, or put the whole value in quotes if that is part of it",
				value, trim(value[len(short):]))
		}
		value = short
	}
	store, err := f.parse(value)
	if err == nil {
		store()
	}
	return err
}

// invisible reports characters that no value contains.
func invisible(r rune) bool { return unicode.IsControl(r) || r == '\ufeff' || r == '\u200b' }

// trim removes spaces, line ends and invisible characters around the text.
func trim(text string) string {
	return strings.TrimFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) })
}

// quote returns the ASCII form of a quote: ", ' or `. It returns 0 for other characters.
func quote(r rune) rune {
	switch {
	case strings.ContainsRune(`"“”„‟«»`, r):
		return '"'
	case strings.ContainsRune(`'‘’‚‛`, r):
		return '\''
	case r == '`':
		return r
	}
	return 0
}

// unquote trims a text and removes one pair of quotes around it. Quotes that belong to the value
// must be inside another kind of quotes.
func unquote(text string) (string, error) {
	text = trim(text)
	first, firstSize := utf8.DecodeRuneInString(text)
	last, lastSize := utf8.DecodeLastRuneInString(text)
	q := quote(first)
	if q == 0 && quote(last) == 0 {
		return text, nil
	}
	if q == quote(last) && len(text) > firstSize {
		inner := text[firstSize : len(text)-lastSize]
		if !strings.ContainsFunc(inner, func(r rune) bool { return quote(r) == q }) {
			return trim(inner), nil
		}
	}
	return "", fmt.Errorf("%s has quotes that are not one pair around the value: remove them, or put the whole value in other quotes if they are part of it", text)
}

// outsideQuotes returns the index of the first character outside quotes for which found returns
// true, or -1. The function found gets the text before the character, and the text that begins with
// it. A quote counts only at the beginning of a word, and if another one ends it.
func outsideQuotes(text string, found func(before, rest string) bool) int {
	open := rune(0)
	for i, r := range text {
		q := quote(r)
		switch {
		case open != 0:
			if q == open {
				open = 0
			}
		case q != 0 && beginsWord(text[:i]) && strings.ContainsFunc(text[i+utf8.RuneLen(r):], func(r rune) bool { return quote(r) == q }):
			open = q
		case found(text[:i], text[i:]):
			return i
		}
	}
	return -1
}

// beginsWord reports whether a word can begin after the text.
func beginsWord(before string) bool {
	last, _ := utf8.DecodeLastRuneInString(before)
	return before == "" || unicode.IsSpace(last) || strings.ContainsRune("=:,;[", last)
}

// commentMarks begin comments in various file formats.
var commentMarks = []string{"#", ";", "//", "/*", "<!--", "-- "}

// withoutComment removes a comment after a value, in any common style. It also removes a semicolon
// at the end and, unless the value is a list, a comma.
func withoutComment(value string, list bool) string {
	value = trim(value)
	i := outsideQuotes(value, func(before, rest string) bool {
		last, _ := utf8.DecodeLastRuneInString(before)
		return (before == "" || unicode.IsSpace(last) || quote(last) != 0) &&
			slices.ContainsFunc(commentMarks, func(mark string) bool { return strings.HasPrefix(rest, mark) })
	})
	if i >= 0 {
		value = trim(value[:i])
	}
	if list {
		return value
	}
	return strings.TrimRight(value, ",;")
}

// items splits a list at commas, semicolons and line ends. The whole list may be in quotes, in
// brackets or both, and each item in quotes.
func items(text string) ([]string, error) {
	if whole, err := unquote(text); err == nil {
		text = whole
	}
	text = withoutBrackets(trim(text))
	var all []string
	for more := true; more; {
		item := text
		i := outsideQuotes(text, func(_, rest string) bool { return strings.ContainsRune(",;\n", rune(rest[0])) })
		if more = i >= 0; more {
			item, text = text[:i], text[i+1:]
		}
		item, err := unquote(item)
		if err != nil {
			return nil, err
		}
		if item == "" && (more || len(all) == 0) { // a comma at the end is harmless
			return nil, fmt.Errorf("must not be empty or have empty parts")
		}
		if item != "" {
			all = append(all, item)
		}
	}
	return all, nil
}

// withoutBrackets removes the brackets around a list, but not those of an address.
func withoutBrackets(text string) string {
	if !strings.HasPrefix(text, "[") || !strings.HasSuffix(text, "]") || len(text) < 2 {
		return text
	}
	inner := text[1 : len(text)-1]
	if end, next := strings.Index(inner, "]"), strings.Index(inner, "["); end >= 0 && (next < 0 || end < next) {
		return text // [::1], [::2]
	}
	if _, err := netip.ParseAddr(inner); err == nil {
		return text
	}
	return inner
}
