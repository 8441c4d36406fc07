package main

import (
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/actorstest"
)

func expect(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Fatalf("got %s, want %s", got, want)
	}
}

func TestOrders(t *testing.T) {
	actorstest.Run(t, func(t *testing.T, n *actorstest.Node) {
		const tea = `{"item":"green tea"}`
		ann, ben := n.Room("order", "1").As("ann", nil), n.Room("order", "2").As("ben", nil)
		placing := ann.With("Idempotency-Key", "once")
		expect(t, placing.Post("/place", tea), `"status":"packing"`)
		expect(t, placing.Post("/place", tea), `"status":"packing"`)
		expect(t, ben.Post("/place", tea), `"status":"packing"`)
		expect(t, n.Room("order", "3").Post("/place", tea), "There is no green tea left.")

		expect(t, ben.As("ann", nil).Post("/cancel", ""), "not_cancelled")
		expect(t, ben.Post("/cancel", ""), `"status":"cancelled"`)
		n.Crash()
		time.Sleep(time.Minute)
		expect(t, ann.Stored()["state"], "shipped")
		expect(t, ben.Stored()["state"], "cancelled")
		expect(t, n.Room("stock", actors.RoomFor("green tea")).Stored()["left"], "1")
		expect(t, ann.Post("/cancel", ""), "not_cancelled")
	}, kinds...)
}

func TestWhoMayListenAndPublish(t *testing.T) {
	actorstest.Run(t, func(t *testing.T, n *actorstest.Node) {
		order := n.Room("order", actors.RoomFor("Nr. 7"))
		order.As("ann", nil).Post("/place", `{"item":"jam"}`)
		expect(t, order.As("ann", nil).WithQuery("lang=de").Connect("").Next(), `title "Bestellung Nr. 7"`)
		expect(t, order.As("eve", map[string]any{"role": "support"}).Connect("").Next(), `title "Order Nr. 7"`)
		expect(t, order.As("ben", nil).Connect("").Next(), "refused not_yours")
		if _, err := order.Publish("status", `{"status":"shipped"}`); err == nil {
			t.Error("a client has published a status")
		}
	}, kinds...)
}
