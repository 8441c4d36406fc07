package replication_test

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"testing"
)

// plantedBug is a mistake in the core that the simulator has to find. It replaces some source text
// in one function.
type plantedBug struct {
	name     string
	function string // as "type.method", or only its name
	old, new string // old occurs once in the function

	// rare bugs cause damage so seldom that only the checks of every step find them in time. All
	// other bugs are also found by the outcome: what clients and disks show in the end.
	rare bool
}

var plantedBugs = []plantedBug{{
	name:     "acknowledges a turn before it is durable",
	function: "pendingWrites.ackWhenDurable",
	old:      "ackRun{write: p.written,",
	new:      "ackRun{write: 0,",
}, {
	name:     "commits with one member less than a quorum",
	function: "Core.commit",
	old:      "o.set.Quorum()",
	new:      "max(1, o.set.Quorum()-1)",
}, {
	name:     "appends turns of an owner after it promised a higher epoch",
	function: "Core.onAppend",
	old:      "!c.admitsWrite(from, m.Ballot)",
	new:      "false",
}, {
	name:     "forgets a promise when it restarts",
	function: "Core.onPrepare",
	old:      "c.writeFence()",
	new:      "",
}, {
	name:     "reads only the present replica set",
	function: "Core.toRead",
	old:      "max(newest, promises[i].AcceptedRing)",
	new:      "1<<64 - 1",
}, {
	name:     "reads no older replica set once any replica follows an owner",
	function: "Core.toRead",
	old:      "set.Ring >= newest",
	new:      "newest == 0 || set.Ring == 0",
}, {
	name:     "counts acknowledgements of members that may have lost data",
	function: "Core.onAck",
	old:      "m.Life == p.member.Life",
	new:      "true",
	rare:     true,
}, {
	name:     "owns the room before a quorum has what it begins with",
	function: "Core.becomeOwner",
	old:      "c.candidate, c.owner = nil, o",
	new:      "c.candidate, c.owner = nil, o; defer c.establish()",
}, {
	name:     "takes over the longest replica, whichever owner wrote it",
	function: "Core.highest",
	old:      "p.rank().compare(highest.rank())",
	new:      "rank{turn: p.Turn}.compare(rank{turn: highest.Turn})",
}, {
	name:     "asks for an epoch that it has seen promised",
	function: "Core.startBallot",
	old:      "epoch = max(epoch, a.now, c.opts.Life)",
	new:      "epoch = max(a.highest, 1)",
}, {
	name:     "sends only the newest turns to a replica that follows another owner",
	function: "Core.needsOnlyTurns",
	old:      "!p.Damaged && p.AcceptedRing == start.ring && p.Accepted == start.epoch",
	new:      "true",
}, {
	name:     "believes a member that may have lost data",
	function: "readable",
	old:      "p.Life != m.Life || p.Damaged",
	new:      "false",
}, {
	name:     "appends turns after a hole",
	function: "Core.onAppend",
	old:      "first != c.log.head.Turn+1",
	new: `func() bool {
		c.log.head.Turn = first - 1
		if r := turns[0].Records; len(r) > 0 {
			c.log.head.Last.Seq = r[0].Seq - 1
		}
		return false
	}()`,
}, {
	name:     "accepts ballots of any version of the ring",
	function: "Core.refuses",
	old:      "b.Ring < f.Ring || c.setHasChanged(b.Ring)",
	new:      "false",
}, {
	name:     "promises one epoch to two processes",
	function: "Core.refuses",
	old:      "f.Holder != 0 && b.Holder != f.Holder",
	new:      "false",
	rare:     true,
}, {
	name:     "keeps its storage when it installs a snapshot",
	function: "Core.install",
	old:      "c.log = newLog(s, &c.opts)",
	new:      "stored := c.log.storage; c.log = newLog(s, &c.opts); c.log.storage = stored",
}, {
	name:     "keeps its contents when the owner has others",
	function: "Core.keep",
	old:      "!bytes.Equal(DigestOf(&s), digest)",
	new:      "false",
}, {
	name:     "applies the change of a turn again that it is sent again",
	function: "Core.onAppend",
	old:      "first, turns = first+1, turns[1:]",
	new: `if change := turns[0].Change; change != nil && c.log.storage != nil {
			c.log.storage.Apply(change)
		}
		first, turns = first+1, turns[1:]`,
}, {
	name:     "does not change the alarm when it catches up",
	function: "Core.extend",
	old:      "c.log.add(&m.Turns[i])",
	new:      "alarm := c.log.head.Alarm; c.log.add(&m.Turns[i]); c.log.head.Alarm = alarm",
}, {
	name:     "confirms that it is the owner without a quorum",
	function: "Core.finishRound",
	old:      "o.set.Quorum()",
	new:      "1",
}, {
	name:     "confirms by answers to an earlier question",
	function: "Core.onChecked",
	old:      "m.Round != o.checks.round",
	new:      "false",
}}

// TestSimulatorFindsPlantedBugs checks that TestSimulator fails on a core with any one of the bugs.
// If the simulator missed these bugs, it would miss other mistakes, too.
func TestSimulatorFindsPlantedBugs(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("left to make test-all: the test compiles this package again")
	}
	binary := buildWithBugs(t, plantedBugs)
	failure := regexp.MustCompile(`seed \d+: .*`)
	for _, b := range plantedBugs {
		for _, checks := range []string{"all", "outcome"} {
			if b.rare && checks == "outcome" {
				continue
			}
			t.Run(fmt.Sprintf("%s, %s", b.name, checks), func(t *testing.T) {
				t.Parallel()
				cmd := exec.Command(binary, "-test.run=^TestSimulator$")
				cmd.Env = append(os.Environ(), bugVariable+"="+b.name, "PARLOR_SEEDS=20000", "PARLOR_CHECKS="+checks)
				output, err := cmd.CombinedOutput()
				found := failure.Find(output)
				if err == nil || found == nil {
					t.Fatalf("not found: %v\n%s", err, output[max(0, len(output)-2000):])
				}
				t.Logf("found: %.300s", found)
			})
		}
	}
}

// TestSimulatorFindsRingsRetiredTooEarly checks that the simulator finds mistakes in the cluster
// around the cores.
func TestSimulatorFindsRingsRetiredTooEarly(t *testing.T) {
	for name, f := range map[string]flaw{"before it is handed over": retireEarly, "on the report of a node that lost data": retireAfterDataLoss} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(20_000) {
				if w := simulate(seed, f, false, false); w.err != nil {
					t.Logf("found: seed %d: %v", seed, w.err)
					return
				}
			}
			t.Error("not found")
		})
	}
}
