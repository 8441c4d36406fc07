package main

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors/actorstest"
	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

const invitation = `{"bidders":["ann","ben"],"seconds":3600}`

// TestAuction runs an auction of an hour, with a crash in the middle.
func TestAuction(t *testing.T) {
	actorstest.Run(t, func(t *testing.T, n *actorstest.Node) {
		expect := func(step, got, want string) {
			t.Helper()
			if !strings.HasPrefix(got, want) || want == "" && got != "" {
				t.Fatalf("%s: %q, want %q", step, got, want)
			}
		}
		vase, opened := n.Room("auction", "vase"), time.Now()
		expect("no bidders", vase.Post("/open", `{"seconds":60}`), "invalid_invitation")
		vase.Post("/open", invitation)
		expect("opened twice", vase.Post("/open", invitation), "opened")
		expect("first bid", vase.Post("/bid/10?client=ann", ""), "")
		expect("equal bid", vase.Post("/bid/10?client=ben", ""), "invalid_amount")
		expect("bid without an invitation", vase.Post("/bid/99?client=eve", ""), "not_invited")
		n.Crash()

		ben := vase.Connect("ben")
		expect("greeting", ben.Next(), `state {"state":{"bidders":["ann","ben"],"highest":{"bidder":"ann","amount":10},"ended":false}`)
		expect("first alarm", ben.Next(), `last-call {"bidder":"ann","amount":10}`)
		vase.Post("/bid/20?client=ben", "")
		expect("second bid", ben.Next(), `bid {"bidder":"ben","amount":20}`)
		expect("second alarm", ben.Next(), `ended {"bidder":"ben","amount":20}`)
		expect("duration", time.Since(opened).Round(time.Second).String(), "1h0m0s")
		expect("late bid", vase.Post("/bid/30?client=ann", ""), "ended")

		vase.Post("/leave?client=ben", "")
		for ben.Next() != "" { // until the room has ended the stream
		}
		expect("back after leaving", vase.Connect("ben").Next(), "refused not_invited")
	}, kind)
}

// TestProgram checks over HTTP that a bidder gets the state with its place among the messages, and
// that an uninvited client gets nothing.
func TestProgram(t *testing.T) {
	n := nodetest.Start(t, proctest.Build(t, "."))
	n.Post("/rooms/vase/fetch/open?kind=auction", invitation, nil)
	if a, err := n.Ask(http.MethodPost, "/rooms/vase/fetch/bid/10?kind=auction&client=ann", "", ""); err != nil || a.Status != http.StatusNoContent {
		t.Fatalf("bid: %v, %v; want 204", a, err)
	}
	ben := n.Record("/connect?room=vase&kind=auction&client=ben")
	want := fmt.Sprintf(`"through":%q`, ben.Wait(1, "bid")[0].ID)
	if got := string(ben.Wait(1, "state")[0].Data); !strings.Contains(got, want) {
		t.Errorf("the greeting is %s, want %s in it", got, want)
	}
	for _, path := range []string{"/connect?room=vase&client=eve&", "/events?room=vase&", "/rooms/vase/history?", "/rooms/vase/subscribers?"} {
		if a, err := n.Ask(http.MethodGet, path+"kind=auction", "", ""); err != nil || a.Status != http.StatusForbidden || a.Code() != "not_invited" {
			t.Errorf("an uninvited client at %s: %v, %v; want 403 not_invited", path, a, err)
		}
	}
}
