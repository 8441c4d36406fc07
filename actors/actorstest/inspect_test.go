package actorstest_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/actorstest"
)

func TestInspect(t *testing.T) {
	actorstest.Run(t, func(t *testing.T, n *actorstest.Node) {
		r := n.Room("note", "a")
		r.Post("/write", "hello")
		r.Post("/remind", "")
		due := time.Now().Add(5 * time.Hour).UTC()
		r.Connect("ann")
		time.Sleep(time.Hour) // the room sleeps
		for o, want := range map[actors.InspectOptions]string{
			{}:                           `[{"started" ""} {"text" "hello"}] false`,
			{Limit: 1}:                   `[{"started" ""}] true`,
			{After: "started"}:           `[{"text" "hello"}] false`,
			{Prefix: "s"}:                `[{"started" ""}] false`,
			{Prefix: "t", After: "text"}: `[] false`,
		} {
			in, err := n.Inspect(t.Context(), r.Key, o)
			expect(t, "Inspect", err, nil)
			expect(t, fmt.Sprintf("values for %+v", o), fmt.Sprintf("%q %v", in.Values, in.MoreValues), want)
			expect(t, "alarms", fmt.Sprint(in.Alarms), fmt.Sprint([]actors.AlarmState{{At: due}}))
			expect(t, "nodes and clients", fmt.Sprint(in.Owner, in.Replicas, in.Subscribers[0].Client), "test[test]ann")
		}
	}, notes(0))
}
