package agree_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/parlor-sse/parlor/cluster/agree"
)

// TestVotesSurviveAZone begins with any voters, and checks where Autopilot puts the votes.
func TestVotesSurviveAZone(t *testing.T) {
	for zones, want := range map[string]int{"aaabbcc": 5, "aabc": 3, "aaaabc": 3, "abcd": 4, "aabbcc": 5, "abc": 3} {
		for seed := range uint64(20) {
			o, ready := observation(t, ""), map[string]bool{}
			var group []agree.Server
			var all []agree.Member
			order := rand.New(rand.NewPCG(seed, 1)).Perm(len(zones))
			for i, zone := range zones {
				name := string(rune('m' + i))
				o.Alive[name], ready[name] = agree.NodeInfo{Raft: "s", Zone: string(zone), Room: true}, true
				group = append(group, agree.Server{Node: name, Store: "s", Voter: order[i] <= int(seed%agree.MaxVoters)})
				all = append(all, o.Alive[name].Member(name, agree.Full))
			}
			for steps := 0; ; steps++ {
				step := agree.Autopilot(document(t, "m1"), group, o, agree.DefaultRules(), ready)
				if step.Action == agree.NoAction {
					break
				}
				if steps > 2*len(zones) {
					t.Fatalf("zones %s: the votes move for ever", zones)
				}
				group[step.Server.Node[0]-'m'].Voter = step.Action == agree.AddVoter
			}
			voters := slices.DeleteFunc(slices.Clone(all), func(m agree.Member) bool { return !group[m.Name[0]-'m'].Voter })
			for _, voters := range [][]agree.Member{voters, agree.FirstVoters(all)} {
				inZone := map[string]int{}
				for _, m := range voters {
					if inZone[m.Zone]++; 2*inZone[m.Zone] >= len(voters) || len(voters) != want {
						t.Fatalf("zones %s: the voters are %+v, want %d of which no zone has half", zones, voters, want)
					}
				}
			}
		}
	}
}

func TestZonesWaitForTheLastOldNode(t *testing.T) {
	o := upgraded(observation(t, "a1 b1 c1"), "a", "b")
	n := o.Alive["a"]
	n.Zone = "x"
	o.Alive["a"] = n
	d := settled(t, document(t, "b1 c1"), o)
	if m, ok := d.Last().Member("a"); !ok || m.Zone != "" {
		t.Fatalf("beside a node that knows no zones, a is %+v", m)
	}
	d = settled(t, d, upgraded(o, "c"))
	if m, _ := d.Last().Member("a"); m.Zone != "x" {
		t.Fatalf("after the update, a is %+v", m)
	}
}
