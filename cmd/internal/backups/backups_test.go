package backups_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/cmd/internal/backups"
	"github.com/parlor-sse/parlor/persistence/backup"
)

func TestWhyStale(t *testing.T) {
	view := func(states ...cluster.Member) *cluster.View {
		v := &cluster.View{}
		for i, m := range states {
			r, err := cluster.NewRing(uint64(i+1), []cluster.Member{m})
			if err != nil {
				t.Fatal(err)
			}
			v.Rings = append(v.Rings, r)
		}
		return v
	}
	member := func(name string, life uint64, state cluster.State) cluster.Member {
		return cluster.Member{Name: name, Roles: []cluster.Role{cluster.RoleRoom}, Life: life, State: state}
	}
	full := member("n1", 7, cluster.StateFull)
	for name, tc := range map[string]struct {
		view    *cluster.View
		quorate bool
		want    string
	}{
		"up to date":           {view(full), true, ""},
		"others come and go":   {view(full, full), true, ""},
		"an empty disk":        {nil, false, "has not joined"},
		"cut off":              {view(full), false, "no contact"},
		"removed":              {view(member("n2", 7, cluster.StateFull)), true, "out of service"},
		"only for clients":     {view(cluster.Member{Name: "n1", Life: 7}), true, "stores no rooms"},
		"a learner":            {view(member("n1", 7, cluster.StateLearner)), true, "still copying"},
		"just promoted":        {view(member("n1", 7, cluster.StateLearner), full), true, "still copying"},
		"just after its crash": {view(member("n1", 6, cluster.StateFull), full), true, "still copying"},
	} {
		if got := backups.WhyStale(tc.view, "n1", 7, tc.quorate); !strings.Contains(got, tc.want) || (got == "") != (tc.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestCover(t *testing.T) {
	of := func(nodes string, c backup.Cluster) (headers []backup.Header) {
		c.Replicas = 3
		for node := range strings.SplitSeq(nodes, "") {
			headers = append(headers, backup.Header{Node: node, Cluster: &c})
		}
		return headers
	}
	five, three := backup.Cluster{Holders: strings.Split("abcde", "")}, backup.Cluster{Holders: strings.Split("abc", "")}
	for name, tc := range map[string]struct {
		headers []backup.Header
		want    string // missing, lacking, newest, copies
	}{
		"a single server": {[]backup.Header{{Node: "a"}}, "[] false true 0"},
		"all":             {of("abcde", five), "[] false true 3"},
		"all but one":     {of("abcd", five), "[e] false true 0"},
		"all but two":     {of("abc", five), "[d e] false false 0"},
		"too few":         {of("a", five), "[b c d e] true false 0"},
		"one of three":    {of("a", three), "[b c] false false 0"},
		"a node that copies": {
			of("a", backup.Cluster{Holders: three.Holders, Copying: true}), "[a b c] true false 0"},
		"the cluster grew between the backups": {
			append(of("a", three), of("b", five)...), "[c d e] true false 0"},
		"rooms still move from nodes that are gone": {
			of("ab", backup.Cluster{Holders: []string{"a", "b"}, Earlier: [][]string{five.Holders}}), "[c d e] true false 0"},
		"all but one zone": {
			of("de", backup.Cluster{Holders: five.Holders, Zones: map[string]string{"a": "1", "b": "1", "c": "1", "d": "2", "e": "3"}}), "[a b c] false true 0"},
		"rooms wait for absent nodes": {
			of("abc", backup.Cluster{Holders: three.Holders, Awaited: []string{"x", "y"}}), "[x y] true false 0"},
	} {
		c := backups.Cover(tc.headers)
		if got := fmt.Sprint(c.Missing, c.Lacking, c.Newest, c.Copies); got != tc.want {
			t.Errorf("%s: got %s, want %s", name, got, tc.want)
		}
	}
}
