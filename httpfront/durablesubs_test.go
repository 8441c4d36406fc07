package httpfront_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors/durable"
)

// TestSubscriptionRights checks that a subscription shows nobody a stream that the client may not read,
// and appends to no stream to which its creator may not append.
func TestSubscriptionRights(t *testing.T) {
	t.Parallel()
	s := newSigner(t)
	_, addr := start(t, realRooms{openSystem(t, durable.Kind(), durable.Subscriptions())}, s.guard)
	token := func(publish, subscribe string) string {
		return "Bearer " + s.token(claimSet{"exp": time.Now().Add(time.Hour).Unix(), "parlor": claimSet{
			"kinds": []string{durable.KindName}, "publish": strings.Fields(publish), "subscribe": strings.Fields(subscribe),
		}})
	}
	ann, bob, reader := token("ann/*", "ann/* ann"), token("bob/*", "bob/*"), token("", "ann/*")
	create := func(pattern, streams, wake string) string {
		return fmt.Sprintf(`{"type":"pull-wake","pattern":%q,"streams":%s,"wake_stream":%q}`, pattern, streams, wake)
	}
	other := token("", "ann/* bob/*")
	const own, hook = `["ann/7"]`, `{"type":"webhook","pattern":"ann/*","webhook":{"url":"http://localhost:1/"}}`
	for _, tt := range []struct {
		method, path, token, body string
		want                      int
	}{
		{"PUT", "s", "", create("ann/*", own, "ann/wake"), 401},
		{"PUT", "s", bob, create("ann/*", own, "bob/wake"), 403},
		{"PUT", "s", bob, create("", own, "bob/wake"), 403},
		{"PUT", "s", bob, create("bob/*", "[]", "ann/wake"), 403},
		{"PUT", "s", ann, create("*/ann", "[]", "ann/wake"), 403},
		{"PUT", "s", ann, create("**", "[]", "ann/wake"), 403},
		{"PUT", "s", ann, create("ann/eu-*", "[]", "ann/wake"), 400},
		{"PUT", "s", reader, create("ann/*", "[]", "ann/wake"), 403},
		{"PUT", "s", ann, create("ann/*", own, "ann/wake"), 201},
		{"PUT", "s", ann, create("ann/*", own, "ann/wake"), 200},
		{"PUT", "s", bob, create("bob/*", "[]", "bob/wake"), 409},
		{"PUT", "bare", bob, create("bob/**", "[]", "bob/wake"), 403}, // it matches bob, too
		{"PUT", "bare", ann, create("ann/**", "[]", "ann/wake"), 201},
		{"GET", "s", bob, "", 404},
		{"GET", "s", reader, "", 200},
		{"POST", "s/streams", ann, `{"streams":["bob/1"]}`, 403},
		{"POST", "s/streams", bob, `{"streams":["bob/1"]}`, 404},
		{"POST", "s/streams", reader, `{"streams":["ann/1"]}`, 404},
		{"POST", "s/streams", ann, `{"streams":["ann/1"]}`, 204},
		{"DELETE", "s/streams/ann%2F1", bob, "", 404},
		{"DELETE", "s/streams/ann%2F1", ann, "", 204},
		{"POST", "s/claim", bob, `{"worker":"w"}`, 404},
		{"POST", "s/claim", reader, `{"worker":"w"}`, 409},
		{"POST", "s/ack", ann, `{"wake_id":"w","generation":1}`, 401}, // only the token of a wake counts
		{"DELETE", "s", bob, "", 404},
		{"DELETE", "s", reader, "", 404},
		{"DELETE", "s", ann, "", 204},
		{"GET", "s", ann, "", 404},
		{"PUT", "hook", reader, hook, 201},
		{"GET", "hook", other, "", 404},
		{"PUT", "hook", other, hook, 403},
		{"DELETE", "hook", other, "", 404},
		{"GET", "hook", reader, "", 200},
		{"DELETE", "hook", ann, "", 204},
	} {
		header := []string{"Content-Type", "application/json"}
		if tt.token != "" {
			header = append(header, "Authorization", tt.token)
		}
		if res, got := send(t, tt.method, urlOf(t, addr)+"/v1/stream/__ds/subscriptions/"+tt.path, tt.body, header...); res.StatusCode != tt.want {
			t.Errorf("%s %s %s is answered with %d %s, want %d", tt.method, tt.path, tt.body, res.StatusCode, got, tt.want)
		}
	}
	if res, body := send(t, "GET", urlOf(t, addr)+"/v1/stream/__ds/jwks.json", ""); res.StatusCode != http.StatusOK || !strings.Contains(body, `"kid":"ds_`) {
		t.Errorf("the keys are answered with %d %s", res.StatusCode, body)
	}
	readsAll := s.token(claimSet{"parlor": claimSet{"kinds": []string{"*"}, "subscribe": []string{"*"}}})
	for token, want := range map[string]int{"": 401, ann: 403, "Bearer " + readsAll: 403, "Bearer " + s.token(claimSet{"parlor": everything()}): 200} {
		var header []string
		if token != "" {
			header = []string{"Authorization", token}
		}
		if res, body := send(t, "POST", urlOf(t, addr)+"/streams/signing-keys", "", header...); res.StatusCode != want || strings.Contains(body, `"kid":"ds_`) != (want == 200) {
			t.Errorf("a request for a new key is answered with %d %s, want %d", res.StatusCode, body, want)
		}
	}
}

// TestWebhooksFromElsewhere checks that only clients on the machine of the server can name a webhook there.
func TestWebhooksFromElsewhere(t *testing.T) {
	t.Parallel()
	_, addr := start(t, realRooms{openSystem(t, durable.Kind(), durable.Subscriptions())})
	const config = `{"type":"webhook","pattern":"*","webhook":{"url":"http://localhost:1/"}}`
	for forwarded, want := range map[string]int{"": 201, "192.0.2.1": 400} {
		header := []string{"Content-Type", "application/json"}
		if forwarded != "" {
			header = append(header, "X-Forwarded-For", forwarded)
		}
		res, body := send(t, "PUT", urlOf(t, addr)+"/v1/stream/__ds/subscriptions/of"+forwarded, config, header...)
		var answer struct {
			Webhook struct {
				Signing struct {
					URL string `json:"jwks_url"`
				}
			}
			Error struct{ Code string }
		}
		if err := json.Unmarshal([]byte(body), &answer); err != nil || res.StatusCode != want || want == 400 && answer.Error.Code != "WEBHOOK_URL_REJECTED" {
			t.Errorf("a client at %q is answered with %d %s, want %d", forwarded, res.StatusCode, body, want)
		}
		if got := answer.Webhook.Signing.URL; want == 201 && got != urlOf(t, addr)+"/v1/stream/__ds/jwks.json" {
			t.Errorf("the keys are said to be at %q", got)
		}
	}
}

// TestDurableURLsBehindProxy checks that URLs in answers begin with https if a proxy has ended TLS.
// Workers send their tokens to the URLs of a subscription.
func TestDurableURLsBehindProxy(t *testing.T) {
	t.Parallel()
	_, addr := start(t, realRooms{openSystem(t, durable.Kind(), durable.Subscriptions())})
	root := addr + "/v1/stream/"
	res, _ := send(t, "PUT", urlOf(t, root)+"a", "", "X-Forwarded-Proto", "https")
	if got, want := res.Header.Get("Location"), "https://"+root+"a"; got != want {
		t.Errorf("the new stream is at %q, want %q", got, want)
	}
	config := `{"type":"webhook","streams":["a"],"webhook":{"url":"http://` + addr + `/unused"}}`
	_, body := send(t, "PUT", urlOf(t, root)+durable.SubscriptionsURL+"s", config, "X-Forwarded-Proto", "https, http")
	if want := "https://" + root + durable.KeysURL; !strings.Contains(body, want) {
		t.Errorf("the subscription is %s, want its keys at %s", body, want)
	}
}
