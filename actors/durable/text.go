package durable

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/parlor-sse/parlor/persistence"
)

// ReadText is Read for readers that decode each piece by itself, as those of events do. In a stream of
// text, the piece does not end within a character or after a CR, which an LF may follow. These bytes
// begin the next piece.
func ReadText(ctx context.Context, call Caller, room persistence.RoomKey, offset string) (Piece, error) {
	p, err := Read(ctx, call, room, offset)
	held := unfinished(p.Data)
	if err != nil || held == 0 || p.Closed || !strings.HasPrefix(mediaType(p.Type), "text/") || held == len(p.Data) && !p.UpToDate {
		return p, err
	}
	end, _ := parseOffset(p.To)
	end.At -= int64(held)
	if p.Stream != "" { // nodes of the previous release have only one era, and can't be asked
		if end, _, err = findOffset(ctx, call, room, end); err != nil {
			return p, err
		}
	}
	p.Data, p.To = p.Data[:len(p.Data)-held], end.String()
	return p, nil
}

// unfinished returns how many bytes at the end of a text may belong together with the next ones.
func unfinished(text []byte) int {
	if bytes.HasSuffix(text, []byte{'\r'}) {
		return 1
	}
	for n := 1; n < utf8.UTFMax && n <= len(text); n++ {
		if end := text[len(text)-n:]; utf8.RuneStart(end[0]) {
			if utf8.FullRune(end) {
				break
			}
			return n
		}
	}
	return 0
}

// cleanJSON returns the JSON that a client has sent, without a byte order mark. The error says where it is
// wrong.
func cleanJSON(body []byte) ([]byte, error) {
	body = bytes.TrimPrefix(body, []byte("\ufeff"))
	if !utf8.Valid(body) {
		at := 0
		for r, n := utf8.DecodeRune(body); r != utf8.RuneError || n > 1; r, n = utf8.DecodeRune(body[at:]) {
			at += n
		}
		return nil, fmt.Errorf("byte %d is not UTF-8", at+1)
	}
	if json.Valid(body) {
		return body, nil
	}
	err := json.Unmarshal(body, new(json.RawMessage))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		err = fmt.Errorf("%w, at byte %d", err, syntax.Offset)
	}
	return nil, err
}

// decodeJSON decodes the JSON that a client has sent.
func decodeJSON(body []byte, v any) error {
	body, err := cleanJSON(body)
	if err != nil {
		return err
	}
	return json.Unmarshal(body, v)
}
