package auth_test

import (
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/httpfront/auth"
)

// Grants name rooms by the same texts as URLs do.
func TestPatternsOfTexts(t *testing.T) {
	long := strings.Repeat("a/", 100)
	for _, tc := range []struct {
		pattern, text string
		want          bool
	}{
		{"orders/7", "orders/7", true},
		{"orders/7", "orders/70", false},
		{"orders/*", "orders/7", true},
		{"orders/*", "orders-7", false},
		{"auth0|42", "auth0|42", true},
		{"+49*", "+4930", true},
		{"orders~2F7", "orders/7", true},
		{long + "x", long + "x", true},
		{long + "x", long + "y", false},
		{long + "x*", long + "y", false},
	} {
		c := auth.Claims{Subscribe: []string{tc.pattern}}
		if got := c.MaySubscribe(actors.DefaultKind, actors.RoomFor(tc.text)); got != tc.want {
			t.Errorf("%q grants the room of %q: %v", tc.pattern, tc.text, got)
		}
	}
	streams := auth.Claims{Subscribe: []string{"a/b"}, Kinds: []string{"*"}}
	if streams.MaySubscribe("durable.stream", "a~2Fb") {
		t.Error("a/b grants the durable stream a~2Fb, which is another one")
	}
}
