package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parlor-sse/parlor/cluster/agree"
	"github.com/parlor-sse/parlor/cluster/internal/control"
)

// Loss says what it costs to give up absent nodes.
type Loss struct {
	Nodes []string `json:"nodes"`

	// Rooms continue with the replicas that remain, which may lack the newest messages and changes.
	// Names has some of them.
	Rooms int      `json:"rooms"`
	Names []string `json:"names,omitempty"`
	// LostShare is the share of all rooms that had no other replica and are lost completely.
	// LostRooms estimates their number.
	LostShare float64 `json:"lostShare"`
	LostRooms int     `json:"lostRooms"`
	// StillWaiting counts the rooms that continue to wait, because they also wait for other nodes.
	StillWaiting int `json:"stillWaiting"`

	// AllHolders means that no other node holds rooms. Only what learners have copied remains.
	AllHolders bool `json:"allHolders,omitempty"`
	// Uncounted are nodes whose rooms are not in these numbers, because they have not answered or
	// are still counting.
	Uncounted []string `json:"uncounted,omitempty"`
}

// CantGiveUpError is a sentence that says why nodes can't be given up.
type CantGiveUpError string

func (e CantGiveUpError) Error() string { return string(e) }

// ErrNoLeader reports that the cluster can't change, because it has no leader.
var ErrNoLeader = errors.New("this node has no contact with a leader; if most nodes are lost with their disks, use parlor recover")

// LossOf returns what GiveUp would cost, and changes nothing. The error is ErrNoLeader or a
// CantGiveUpError.
func (c *Cluster) LossOf(ctx context.Context, nodes []string) (Loss, error) {
	if !c.Quorate() {
		return Loss{}, ErrNoLeader
	}
	p := c.published.now.Load()
	if _, err := agree.GiveUp(p.doc, c.tracker.observe(time.Now(), c.detector.crashes.proven), nodes); err != nil {
		return Loss{}, CantGiveUpError(err.Error())
	}
	v := p.view
	named := func(all []string) bool {
		return !slices.ContainsFunc(all, func(name string) bool { return !slices.Contains(nodes, name) })
	}
	loss := Loss{Nodes: slices.Compact(slices.Sorted(slices.Values(nodes))), AllHolders: named(v.Holders()), LostShare: v.unseenShare(named)}
	if len(v.Waiting) == 0 && len(v.Rings) == 1 {
		return loss, nil
	}
	seen := 0
	for _, m := range v.Ring().Members() {
		if !m.Has(RoleRoom) || !v.HandsOver(m.Name) || slices.Contains(nodes, m.Name) {
			continue
		}
		var t Tally
		address, _ := c.net.controlOf(m.Name)
		if err := c.net.callAt(ctx, m.Name, address, askTally, nil, &t); err != nil || t.Ring != v.Ring().Version() {
			loss.Uncounted = append(loss.Uncounted, m.Name)
			continue
		}
		seen += t.Owned + t.waiting()
		for _, g := range t.Groups {
			if named(g.Absent) {
				loss.Rooms, loss.Names = loss.Rooms+g.Rooms, append(loss.Names, g.Names...)
			} else {
				loss.StillWaiting += g.Rooms
			}
		}
	}
	slices.Sort(loss.Names)
	loss.LostRooms = estimate(seen, p.unseen(), loss.LostShare)
	return loss, nil
}

// giveUpTimeout is how long GiveUp waits for the leader.
const giveUpTimeout = 4 * time.Second

// GiveUp declares that the disks of absent nodes are lost. Rooms that wait for them continue with
// what other nodes have, and the cluster forgets them. It returns when that is agreed. After an
// error other than a CantGiveUpError, it may still be agreed.
func (c *Cluster) GiveUp(ctx context.Context, nodes []string) error {
	leader := c.contact.leader()
	address, ok := c.net.controlOf(leader)
	if !ok {
		return ErrNoLeader
	}
	ctx, cancel := context.WithTimeout(ctx, giveUpTimeout)
	defer cancel()
	err := c.net.port.Call(ctx, leader, address, askGiveUp, nodes, nil)
	switch no, refused := errors.AsType[*control.Refusal](err); {
	case refused && no.Code == "unknown":
		return CantGiveUpError(fmt.Sprintf("the leader %q runs an earlier release, which can't give nodes up: update it first", leader))
	case refused && no.Code == "give_up":
		return CantGiveUpError(no.Message)
	case err != nil:
		return fmt.Errorf("ask the leader %q: %w", leader, err)
	}
	return nil
}

// answerGiveUp gives nodes up, at the leader.
func (l *leader) answerGiveUp(from string, nodes []string) (any, error) {
	err := l.node.Barrier()
	for try := 0; try < maxSteps && (try == 0 && err == nil || errors.Is(err, agree.ErrStale)); try++ {
		doc, _ := l.node.Document()
		if !doc.Formed() || len(nodes) == 0 || l.tooFewAlive() {
			return nil, l.net.refuse("give_up", false, "the leader can't tell yet which nodes are absent")
		}
		next, no := agree.GiveUp(doc, l.tracker.observe(time.Now(), l.detector.crashes.proven), nodes)
		if no != nil {
			return nil, l.net.refuse("give_up", false, "%v", no)
		}
		err = l.node.Propose(next)
	}
	if err != nil {
		return nil, err
	}
	l.metrics.changes.WithLabelValues(string(agree.ReasonLost)).Inc()
	l.log.Warn("an operator has given nodes up, so their disks count as lost", "peers", nodes, "asked_at", from)
	return nil, nil
}
