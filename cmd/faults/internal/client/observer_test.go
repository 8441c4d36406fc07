package client_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// TestObserver checks that repeated answers are recorded only once.
func TestObserver(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/members" {
			fmt.Fprint(w, `{"ringVersion":4,"leader":"n1","rings":1,"quorate":true,"handover":{"done":true},"members":[`+
				`{"name":"n2","state":"full","handover":true},{"name":"n1","state":"full","handover":true}]}`)
			return
		}
		fmt.Fprintf(w, `{"room":%q,"owner":"n1","epoch":7,"seq":3}`, strings.TrimPrefix(r.URL.Path, "/rooms/"))
	}))
	defer server.Close()
	c, read := newCluster(t, server, server)
	o := c.StartObserver(nil)
	for range 3 {
		owner, err := o.Owner(t.Context(), c.Nodes()[0], "a")
		if err != nil || owner.Owner != "n1" || owner.Epoch != 7 {
			t.Errorf("the owner is %+v, %v, want n1 with epoch 7", owner, err)
		}
		if err := o.CheckCluster(t.Context()); err != nil {
			t.Errorf("two nodes that name the same members: %v", err)
		}
	}
	h := read()
	if len(h.Owners) != 1 || h.Owners[0].Seq != 3 || len(h.Rings) != 2 {
		t.Errorf("noted %+v and %+v, want one owner and a ring of each node", h.Owners, h.Rings)
	}
}
