package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/parlor-sse/parlor/actors"
)

// ringAnswer is the answer of GET /members. Fields that an older server does not send are nil, and
// are not printed.
type ringAnswer struct {
	actors.RingInfo
	Quorate  *bool                `json:"quorate"`
	Handover *actors.HandoverInfo `json:"handover"`
	Members  []memberAnswer       `json:"members"`
}

// memberAnswer is one member in the answer of GET /members.
type memberAnswer struct {
	actors.MemberInfo
	Handover *bool `json:"handover"`
}

func runMembers(ctx context.Context, args []string, p process) error {
	if len(args) > 0 && args[0] == "give-up" {
		return runGiveUp(ctx, args[1:], p)
	}
	fs := newClientFlags("parlor members", "[FLAGS] | give-up [FLAGS] NODE...", "Lists the nodes of a server's cluster, also absent ones, and says what is\nwrong with them.")
	fs.Examples = "parlor members\nparlor members --server http://10.0.0.7:8080\nparlor members give-up n4"
	asJSON := fs.Bool("json", false, "print the server's answer")
	c, _, err := fs.open(args, 0, 0, p)
	if err != nil {
		return err
	}
	var answer json.RawMessage
	if err := getJSON(ctx, c, "/members", nil, &answer); err != nil {
		return err
	}
	if *asJSON {
		_, err := fmt.Fprintln(p.stdout, printable(strings.TrimSpace(string(answer))))
		return err
	}
	var ring ringAnswer
	if err := json.Unmarshal(answer, &ring); err != nil {
		return fmt.Errorf("answer of GET /members: %w", err)
	}
	return printRing(p.stdout, ring)
}

// printRing prints a line about the ring, and one for each member.
func printRing(w io.Writer, ring ringAnswer) error {
	fmt.Fprintln(w, ring.summary())
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	zones := slices.ContainsFunc(ring.Members, func(m memberAnswer) bool { return m.Zone != "" })
	row := func(zone, note string, columns ...string) {
		if zones {
			columns = append(columns, zone)
		}
		for _, c := range columns {
			fmt.Fprintf(tw, "%s\t", printable(orDash(c)))
		}
		fmt.Fprintln(tw, note)
	}
	row("ZONE", "", "NAME", "ADDRESS", "HTTP", "ROLES", "STATE", "VOTE", "LIFE", "HANDOVER")
	for _, m := range ring.Members {
		self := ""
		if m.Self {
			self = "asked"
		}
		row(m.Zone, self, m.Name, m.Address, m.HTTP, strings.Join(m.Roles, ","), m.State, m.vote(), m.life(), m.handover(ring))
	}
	for _, a := range ring.Absent {
		row(a.Zone, "", a.Name, "", "", "", "absent", "", "", "")
	}
	if err := tw.Flush(); err != nil {
		return err
	}
	if ring.Waiting != "" {
		fmt.Fprintln(w, printable(ring.Waiting))
	}
	for _, m := range ring.Members {
		if m.Problem != "" {
			fmt.Fprintf(w, "%s: %s\n", printable(m.Name), printable(m.Problem))
		}
	}
	printAbsent(w, ring.RingInfo)
	return nil
}

// printAbsent says what each absent node means for the rooms.
func printAbsent(w io.Writer, ring actors.RingInfo) {
	var awaited []string
	for _, a := range ring.Absent {
		what := "failed"
		if a.Stopped {
			what = "was stopped"
		}
		if !a.Since.IsZero() {
			what += " at " + a.Since.UTC().Format(time.RFC3339)
		}
		switch {
		case a.Awaited:
			what += "; it may have the only copy of accepted messages"
			awaited = append(awaited, printable(a.Name))
		case !a.Replaced:
			what += "; its rooms have fewer replicas until it returns, or until other nodes copy them after --replace-after, if they have the space"
		case len(ring.Members) < ring.Replicas:
			what += "; rooms have fewer replicas than they should until it returns, or until you add a node"
		default:
			what += "; no room depends on it any more, and parlor members give-up removes it from this list"
		}
		fmt.Fprintf(w, "%s: %s\n", printable(a.Name), what)
	}
	if len(awaited) == 0 {
		return
	}
	fmt.Fprintf(w, "Rooms that wait for %s: %d", strings.Join(awaited, ", "), ring.WaitingRooms)
	if ring.UnseenRooms > 0 {
		fmt.Fprintf(w, ", and about %d of which no node here has a replica", ring.UnseenRooms)
	}
	fmt.Fprintf(w, ".\nStart these nodes again. If their disks are lost, see what that costs: parlor members give-up %s\n", strings.Join(awaited, " "))
}

// summary describes the ring, and its problems, in one line.
func (r ringAnswer) summary() string {
	var b strings.Builder
	fmt.Fprintf(&b, "ring %d", r.Version)
	if r.Cluster != "" {
		fmt.Fprintf(&b, " of cluster %s", printable(r.Cluster))
	}
	fmt.Fprintf(&b, ", leader %s, members %d", printable(orDash(r.Leader)), len(r.Members))
	if len(r.Absent) > 0 {
		fmt.Fprintf(&b, ", absent %d", len(r.Absent))
	}
	if r.Rings > 1 {
		fmt.Fprintf(&b, ", older rings not handed over yet %d", r.Rings-1)
	}
	if r.Quorate != nil && !*r.Quorate {
		b.WriteString(", no majority in contact")
	}
	return b.String()
}

// vote returns the member's role in Raft.
func (m memberAnswer) vote() string {
	switch {
	case m.Leader:
		return "leader"
	case m.Voter:
		return "voter"
	}
	return ""
}

// life returns the incarnation of the member's store. It changes with a new disk, and after a crash
// that may have lost data.
func (m memberAnswer) life() string {
	if m.Life == 0 {
		return ""
	}
	return strconv.FormatUint(m.Life, 10)
}

// handover says whether rooms are still moving to or from the member. A server knows their number
// only for itself.
func (m memberAnswer) handover(ring ringAnswer) string {
	switch {
	case m.Handover == nil:
		return ""
	case *m.Handover:
		return "done"
	case m.Self && ring.Handover != nil:
		return "pending " + strconv.Itoa(ring.Handover.Pending)
	}
	return "pending"
}
