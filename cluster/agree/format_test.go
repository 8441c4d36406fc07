package agree_test

import (
	"testing"

	"github.com/parlor-sse/parlor/cluster/agree"
)

// settled applies Plan until nothing changes.
func settled(t *testing.T, d agree.Document, o agree.Observation) agree.Document {
	t.Helper()
	for range 100 {
		next, change := agree.Plan(d, o, agree.DefaultRules())
		if change.Reason == agree.ReasonNone || change.Refused {
			return d
		}
		if err := next.Validate(); err != nil {
			t.Fatal(err)
		}
		d = next
	}
	t.Fatalf("the document does not settle: %s", rings(d))
	return d
}

// upgraded gives the named nodes, which are alive, the format of this release.
func upgraded(o agree.Observation, names ...string) agree.Observation {
	for _, name := range names {
		n := o.Alive[name]
		n.Format = agree.Format
		o.Alive[name] = n
	}
	return o
}

func TestFormatRisesWithTheLastNode(t *testing.T) {
	d := document(t, "a1 b1 c1")
	for _, seen := range []string{"a1 b1 c1", "a1 b1 -c:away", "a1 b1 -c:dead"} {
		if got := settled(t, d, upgraded(observation(t, seen), "a", "b")); got.Format != 0 {
			t.Errorf("%s: the format rose although c runs the previous release", seen)
		}
	}
	if got := settled(t, d, upgraded(observation(t, "a1 b1 c1"), "a", "b", "c")); got.Format != agree.Format {
		t.Errorf("format %d although all nodes are new", got.Format)
	}
}
