package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
	"github.com/parlor-sse/parlor/httpfront"
)

const usageAbout = `Shows what takes the space in the whole cluster: the largest rooms and durable
streams whose names or paths begin with PREFIX, and a sum for each kind. Rooms
that sleep are included, and are not woken.

A size is that of one replica before compression. For a stream it includes the
parts that other rooms have. The servers read all kept messages for this.`

const usageExamples = `parlor usage
parlor usage --streams --group / users/
parlor usage --kind counter --all
parlor usage --all --json | jq .bytes`

// maxTop is the highest value of --top.
const maxTop = 100_000

func runUsage(ctx context.Context, args []string, p process) error {
	fs := newAdminFlags("parlor usage", "[FLAGS] [PREFIX]", usageAbout)
	fs.Examples = usageExamples
	kind := fs.String("kind", "", "`KIND`: only rooms of this kind (default: all rooms and streams)")
	streams := fs.Bool("streams", false, "only durable streams")
	group := fs.String("group", "", "`TEXT`: add up the names that are the same as far as the first TEXT after PREFIX, such as / or - (default: none)")
	top := fs.Int("top", 20, "`N`: show the N largest")
	all := fs.Bool("all", false, "show all, sorted by kind and name, instead of the largest")
	asLines := fs.Bool("json", false, "print lines of JSON, and no sums")
	rest, err := fs.Parse(args, 0, 1, p.stdout)
	switch {
	case err != nil:
		return err
	case *top < 1 || *top > maxTop:
		return cli.Usagef("--top must be 1 to %d; --all shows all", maxTop)
	case *streams && *kind != "":
		return cli.Usagef("write either --streams or --kind")
	case *streams:
		*kind = durable.KindName
	}
	r := usageReport{prefix: strings.Join(rest, ""), separator: *group, top: *top, all: *all, json: *asLines, out: p.stdout}
	query := url.Values{}
	for name, value := range map[string]string{"kind": *kind, "prefix": r.prefix} {
		if value != "" {
			query.Set(name, value)
		}
	}
	body, err := fs.send(ctx, http.MethodGet, "/usage?"+query.Encode(), p)
	if err != nil {
		return err
	}
	defer body.Close()
	end, err := r.read(body)
	if err != nil {
		return err
	}
	for _, n := range end.Failed {
		fmt.Fprintf(p.stderr, "parlor usage: node %s was left out: %s\n", printable(n.Node), printable(n.Error))
	}
	if !end.Complete {
		return errors.New("too few nodes have answered, so rooms may be missing")
	}
	if len(r.kinds) == 0 {
		fmt.Fprintln(p.stderr, "parlor usage: there is no such room or stream")
	}
	return nil
}

// usageRow is a room, a stream, or the sum of several.
type usageRow struct {
	Kind     string `json:"kind"`
	Name     string `json:"name"`  // of a group, it ends with *
	Count    int    `json:"count"` // rooms or streams
	Bytes    uint64 `json:"bytes"`
	Messages uint64 `json:"messages"`
	Values   uint64 `json:"values"`
	Parts    int    `json:"parts,omitempty"`
	Deleted  bool   `json:"deleted,omitempty"`
	Damaged  bool   `json:"damaged,omitempty"`
}

func (r *usageRow) add(u httpfront.Usage) {
	r.Deleted = u.Deleted && (r.Count == 0 || r.Deleted)
	r.Damaged = r.Damaged || u.Damaged
	if u.Kind != durable.KindName || !strings.HasPrefix(u.Room, "~~") { // the others are no streams
		r.Count++
	}
	r.Bytes += u.Bytes
	r.Messages += u.Messages
	r.Values += u.Values
	r.Parts += u.Parts
}

// usageReport prints the answer of GET /usage. Its memory does not grow with the number of rooms.
type usageReport struct {
	prefix, separator string
	top               int
	all, json         bool
	out               io.Writer

	group   usageRow   // the one to which rooms are being added
	largest []usageRow // at most twice as many as top
	kinds   []usageRow // sums
	table   *tabwriter.Writer
	printed int
}

// read prints the report, and returns the last line of the answer.
func (r *usageReport) read(body io.Reader) (httpfront.UsageEnd, error) {
	r.table = tabwriter.NewWriter(r.out, 10, 0, 2, ' ', 0)
	for lines := json.NewDecoder(body); ; {
		var line struct {
			httpfront.Usage
			httpfront.UsageEnd
		}
		if err := lines.Decode(&line); err != nil {
			return line.UsageEnd, fmt.Errorf("the list is not complete: %w", err)
		}
		if line.End {
			return line.UsageEnd, r.finish()
		}
		if err := r.add(line.Usage); err != nil {
			return line.UsageEnd, err
		}
	}
}

func (r *usageReport) add(u httpfront.Usage) error {
	if n := len(r.kinds); n == 0 || r.kinds[n-1].Kind != u.Kind {
		r.kinds = append(r.kinds, usageRow{Kind: u.Kind, Name: r.prefix + "*"})
	}
	r.kinds[len(r.kinds)-1].add(u)
	if name := r.groupOf(cmp.Or(u.Path, u.Room)); name != r.group.Name || u.Kind != r.group.Kind {
		if err := r.endGroup(); err != nil {
			return err
		}
		r.group = usageRow{Kind: u.Kind, Name: name}
	}
	r.group.add(u)
	return nil
}

// groupOf returns the name of the row for a room or a path. Names of rooms have a slash as ~2F.
func (r *usageReport) groupOf(name string) string {
	if r.separator == "" {
		return name
	}
	name = strings.ReplaceAll(name, "~2F", "/")
	from := min(len(r.prefix), len(name))
	if i := strings.Index(name[from:], r.separator); i >= 0 {
		return name[:from+i+len(r.separator)] + "*"
	}
	return name
}

func (r *usageReport) endGroup() error {
	switch {
	case r.group.Name == "":
	case r.all:
		return r.print(r.group)
	default:
		if r.largest = append(r.largest, r.group); len(r.largest) == 2*r.top {
			r.keepLargest()
		}
	}
	return nil
}

func (r *usageReport) keepLargest() {
	slices.SortStableFunc(r.largest, func(a, b usageRow) int { return cmp.Compare(b.Bytes, a.Bytes) })
	r.largest = r.largest[:min(len(r.largest), r.top)]
}

func (r *usageReport) finish() error {
	err := r.endGroup()
	r.keepLargest()
	for _, row := range r.largest {
		err = cmp.Or(err, r.print(row))
	}
	if !r.json && len(r.kinds) > 0 {
		for _, sum := range r.kinds {
			sum.Name, sum.Deleted = sum.Name+" (sum)", false
			err = cmp.Or(err, r.print(sum))
		}
	}
	return cmp.Or(err, r.table.Flush())
}

// tableRows is how many rows are aligned with each other, and so are kept in memory.
const tableRows = 10_000

func (r *usageReport) print(row usageRow) error {
	if r.json {
		line, _ := json.Marshal(row) // text and numbers can always be converted
		_, err := fmt.Fprintln(r.out, printable(string(line)))
		return err
	}
	if r.printed == 0 {
		fmt.Fprintln(r.table, "SIZE\tCOUNT\tMESSAGES\tVALUES\tKIND\tNAME")
	}
	name := printable(row.Name)
	if row.Deleted {
		name += " (deleted, but forks read it)"
	}
	if row.Damaged {
		name += " (damaged)"
	}
	fmt.Fprintf(r.table, "%s\t%d\t%d\t%d\t%s\t%s\n", byteCount(int64(row.Bytes)), row.Count, row.Messages, row.Values, printable(row.Kind), name)
	if r.printed++; r.printed%tableRows == 0 {
		return r.table.Flush()
	}
	return nil
}
