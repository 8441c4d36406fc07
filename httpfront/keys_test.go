package httpfront_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/httpfront"
)

// shop numbers the requests that it does, and names the user in its answer.
type shop struct{ sold int }

func (s *shop) Fetch(_ *actors.Context, w http.ResponseWriter, r *http.Request) error {
	s.sold++
	_, err := fmt.Fprintf(w, "voucher %d for %q", s.sold, r.Header.Get("Parlor-User"))
	return err
}

var shopKind = actors.Kind{Name: "shop", New: func() any { return new(shop) }}

// keyOf returns the headers of a user's request with the Idempotency-Key 1.
func keyOf(s *signer, user string) string {
	const key = "Idempotency-Key: 1\r\n"
	if user == "" {
		return key
	}
	claims := grants(everything())
	claims["sub"] = user
	return key + bearerHeader(s.token(claims))
}

// TestKeyBelongsToItsUser lets several users send the same request with the same Idempotency-Key. The
// request of each is done once, and each gets only the own answer.
func TestKeyBelongsToItsUser(t *testing.T) {
	s := newSigner(t)
	_, addr := start(t, realRooms{openSystem(t, shopKind)}, s.guard, func(c *httpfront.Config) { c.Anonymous = httpfront.AnonymousAll })
	for _, repeated := range []bool{false, true} {
		for i, user := range []string{"", "ann", "bob"} {
			r := roundTrip(t, addr, post("/rooms/a/fetch/buy?kind=shop", keyOf(s, user), ""))
			if want := fmt.Sprintf("voucher %d for %q", i+1, user); string(r.body) != want {
				t.Errorf("the call of %q, repeated %t: got %s, want %s", user, repeated, r.body, want)
			}
			r = roundTrip(t, addr, post("/broadcast", keyOf(s, user), "{}"))
			for _, want := range []string{fmt.Sprintf(`-%d","room"`, i+1), fmt.Sprintf(`"duplicate":%t`, repeated)} {
				if !strings.Contains(string(r.body), want) {
					t.Errorf("the message of %q, repeated %t: got %s, want %s in it", user, repeated, r.body, want)
				}
			}
		}
	}
	if r := roundTrip(t, addr, post("/broadcast", keyOf(s, "ann"), `{"other":1}`)); r.code(t) != "idempotency_conflict" {
		t.Errorf("another message with a key of the same user: got %d %s, want idempotency_conflict", r.status, r.body)
	}
}

// TestKeyWithoutOwnerIsStillKnown stores a key without an owner, as earlier releases did. A user who
// repeats that request must not publish it again, and may use the key for another request.
func TestKeyWithoutOwnerIsStillKnown(t *testing.T) {
	s, rooms := newSigner(t), realRooms{openSystem(t)}
	_, open := start(t, rooms)
	_, guarded := start(t, rooms, s.guard)
	for _, step := range []struct {
		addr, user, body string
		duplicate        bool
	}{{open, "", "{}", false}, {guarded, "ann", "{}", true}, {guarded, "bob", `{"other":1}`, false}} {
		r := roundTrip(t, step.addr, post("/broadcast", keyOf(s, step.user), step.body))
		if want := fmt.Sprintf(`"duplicate":%t`, step.duplicate); !strings.Contains(string(r.body), want) {
			t.Errorf("%s of %q: got %s, want %s in it", step.body, step.user, r.body, want)
		}
	}
}
