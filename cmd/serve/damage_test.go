package serve

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/cluster/clustertest/ports"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
)

func TestDamagedNodeStaysOnlyIfNeeded(t *testing.T) {
	t.Parallel()
	const damaged, away = damagedTable, "away"
	for name, tc := range map[string]struct {
		holders string
		others  map[string]string // their trouble
		want    bool
	}{
		"two others work":              {"abc", nil, false},
		"one of two others is away":    {"abc", map[string]string{"c": away}, true},
		"a disk hangs":                 {"abc", map[string]string{"c": "it hangs"}, true},
		"a higher name is damaged too": {"abc", map[string]string{"c": damaged}, false},
		"a lower name is damaged too":  {"abc", map[string]string{"a": damaged}, true},
		"the other has stepped aside":  {"bc", nil, true},
		"it has stepped aside":         {"ac", map[string]string{"c": away}, false},
		"it is the only node":          {"b", nil, true},
		"three of four others work":    {"abcde", map[string]string{"e": away}, false},
	} {
		var holders []cluster.Member
		var members []cluster.MemberStatus
		for node := range strings.SplitSeq(tc.holders, "") {
			holders = append(holders, cluster.Member{Name: node, Roles: []cluster.Role{cluster.RoleRoom}, State: cluster.StateFull})
			members = append(members, cluster.MemberStatus{Name: node, Here: tc.others[node] != away, Trouble: tc.others[node]})
		}
		ring, err := cluster.NewRing(1, holders)
		if err != nil {
			t.Fatal(err)
		}
		if got := needed("b", &cluster.View{Rings: []*cluster.Ring{ring}}, members); got != tc.want {
			t.Errorf("%s: node b is needed: %v", name, got)
		}
	}
}

func TestMissingTableNamesRemedy(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	start(t, Program{}, "--data", dir).stop()
	tables, _ := filepath.Glob(filepath.Join(dir, "*.sst"))
	if len(tables) == 0 || os.Remove(tables[0]) != nil {
		t.Fatalf("can't remove one of the tables %q", tables)
	}
	for remedy, flags := range map[string][]string{
		"parlor backup --data " + dir:          nil,
		"empty " + dir + " and start it again": {"--cluster", ports.Local(ports.Take(t)), "--expect", "1"},
	} {
		args := append([]string{"--listen", "127.0.0.1:0", "--admin", "off", "--data", dir, "--node", "n1"}, flags...)
		got := run(t.Context(), Program{Environ: onlyEnv(nil)}, args...)
		if got.code != cli.ExitFailure || !strings.Contains(got.stderr, "is damaged") || !strings.Contains(got.stderr, remedy) {
			t.Errorf("got %+v, want %q", got, remedy)
		}
	}
}
