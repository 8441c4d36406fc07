package actors_test

import (
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/persistence"
)

// TestKindsAreChecked opens nodes with valid and invalid kinds.
func TestKindsAreChecked(t *testing.T) {
	store := memory(t, 10)
	committer, err := persistence.OpenCommitter(store, persistence.CommitterConfig{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = committer.Close() })
	good := kind(struct{}{})
	tests := map[string]struct {
		change func(*actors.Kind)
		want   string // part of the error; empty for no error
	}{
		"good":             {func(*actors.Kind) {}, ""},
		"most storage":     {func(k *actors.Kind) { k.Storage = actors.MaxStorage }, ""},
		"longest name":     {func(k *actors.Kind) { k.Name = strings.Repeat("k", actors.MaxKindLen) }, ""},
		"no name":          {func(k *actors.Kind) { k.Name = "" }, "name"},
		"longer name":      {func(k *actors.Kind) { k.Name = strings.Repeat("k", actors.MaxKindLen+1) }, "name"},
		"bad name":         {func(k *actors.Kind) { k.Name = "a/b" }, "name"},
		"the default kind": {func(k *actors.Kind) { k.Name = actors.DefaultKind }, "default"},
		"no New":           {func(k *actors.Kind) { k.New = nil }, "New"},
		"update":           {func(k *actors.Kind) { k.Update = -1 }, "Update"},
		"storage":          {func(k *actors.Kind) { k.Storage = -1 }, "Storage"},
		"more storage":     {func(k *actors.Kind) { k.Storage = actors.MaxStorage + 1 }, "Storage"},
		"limit":            {func(k *actors.Kind) { k.Limit = -1 }, "Limit"},
		"twice":            {func(k *actors.Kind) { k.Name = "other" }, "twice"},
		"New gives nil":    {makes(nil), "returned nil"},
		"a nil pointer":    {makes((*tidy)(nil)), "returned nil"},
		"New panics":       {func(k *actors.Kind) { k.New = func() any { panic("no") } }, "panicked: no"},
		"right methods":    {makes(new(tidy)), ""},
		"no pointer":       {makes(tidy{}), "return a pointer, as new(actors_test.tidy)"},
		"value for pointer": {makes(publishesValues{}),
			"as Publish(*actors.Context, actors.Message) error and not as Publish(*actors.Context, *actors.Message) error"},
		"no result":         {makes(new(answersNothing)), "not as Fetch(*actors.Context, http.ResponseWriter, *http.Request) error"},
		"without AlarmInfo": {makes(new(wakesUp)), "not as Alarm(*actors.Context, actors.AlarmInfo) error"},
		"one result":        {makes(new(saysLittle)), "not as Update(*actors.Context) (interface {}, error)"},
		"without a name":    {makes(new(forgetsNames)), "not as ResumeWork(*actors.Context, string) error"},
		"a similar name":    {makes(new(looksOn)), ""}, // this is only logged
	}
	for name, tt := range tests {
		k := good
		tt.change(&k)
		cfg := actors.DefaultConfig()
		cfg.Node, cfg.Ring, cfg.Store, cfg.Committer = "n1", cluster.Alone("n1"), store, committer
		cfg.Logger = slog.New(slog.DiscardHandler)
		other := good
		other.Name = "other"
		cfg.Kinds = []actors.Kind{other, k}
		sys, err := actors.Open(cfg)
		if err == nil {
			if !sys.HasKind(k.Name) || !sys.HasKind(actors.DefaultKind) || sys.HasKind("unknown") {
				t.Errorf("%s: not the kinds that it was told", name)
			}
			sys.Close()
		}
		if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %v, want an error about %q", name, err, tt.want)
		}
	}
}

// makes sets a New that returns this behaviour.
func makes(behaviour any) func(*actors.Kind) {
	return func(k *actors.Kind) { k.New = func() any { return behaviour } }
}

// Behaviours with correct and wrong methods.
type (
	tidy            struct{ alarmer }
	publishesValues struct{}
	answersNothing  struct{}
	wakesUp         struct{}
	saysLittle      struct{}
	forgetsNames    struct{}
	looksOn         struct{}
)

func (*tidy) Publish(*actors.Context, *actors.Message) error                      { return nil }
func (publishesValues) Publish(*actors.Context, actors.Message) error             { return nil }
func (*answersNothing) Fetch(*actors.Context, http.ResponseWriter, *http.Request) {}
func (*wakesUp) Alarm(*actors.Context) error                                      { return nil }
func (*saysLittle) Update(*actors.Context) any                                    { return nil }
func (*forgetsNames) ResumeWork(*actors.Context) error                            { return nil }
func (*looksOn) OnConnect(*actors.Context, actors.Subscriber) error               { return nil }
func (*looksOn) Disconnect(*actors.Context, actors.Subscriber) error              { return nil }

// TestSimilarNames checks that a method is logged if only its name differs from one that rooms
// call, and that helper methods are not.
func TestSimilarNames(t *testing.T) {
	var log lines
	open(t, memory(t, 10), all(with(kind(new(looksOn))), with(actors.Kind{Name: "helped", New: func() any { return new(tidy) }}),
		func(c *actors.Config) { c.Logger = log.logger() }))
	if got := log.with("did you mean"); len(got) != 1 || !strings.Contains(got[0], "method=OnConnect called=Connect") {
		t.Errorf("the log has %q", got)
	}
}

type misnamesItsGuard struct{}

func (misnamesItsGuard) OnBeforeConnect(*actors.Context, actors.Subscriber) error { return nil }

// With the advice Connect, clients that the method refuses would get the history.
func TestMisnamedGuardIsToldToBeOne(t *testing.T) {
	var log lines
	open(t, memory(t, 10), all(with(kind(new(misnamesItsGuard))), func(c *actors.Config) { c.Logger = log.logger() }))
	if got := log.with("did you mean"); len(got) != 1 || !strings.Contains(got[0], "called=BeforeConnect") {
		t.Errorf("the log has %q", got)
	}
}

func TestParseKind(t *testing.T) {
	for _, ok := range []string{"a", actors.DefaultKind, "A.b_c~d-e:1@x", strings.Repeat("k", actors.MaxKindLen)} {
		if err := actors.ParseKind(ok); err != nil {
			t.Errorf("ParseKind(%q): %v", ok, err)
		}
	}
	for _, bad := range []string{"", " ", "a b", "a/b", "é", "a\n", "a\x00", strings.Repeat("k", actors.MaxKindLen+1)} {
		if err := actors.ParseKind(bad); !errors.Is(err, actors.ErrBadKind) {
			t.Errorf("ParseKind(%q): %v", bad, err)
		}
	}
}
