package actors

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/actors/internal/room"
	"github.com/parlor-sse/parlor/persistence"
)

// builtIn is the beginning of the names of built-in kinds, which programs can't use.
const builtIn = "parlor."

// allKinds returns the kinds of the program and the built-in ones.
func allKinds(cfg *Config) map[string]*Kind {
	all := map[string]*Kind{}
	users := Kind{Name: room.UserKind, Private: true, New: func() any { return nil }}
	broker := Kind{Name: DefaultKind, Update: cfg.Update, New: func() any { return broker{} }}
	for _, k := range append([]Kind{broker, users}, cfg.Kinds...) {
		k = k.withDefaults()
		all[k.Name] = &k
	}
	return all
}

// roomKinds returns the kinds for package room.
func (s *System) roomKinds() map[string]*room.Kind {
	all := make(map[string]*room.Kind, len(s.kinds))
	for name, k := range s.kinds {
		all[name] = &room.Kind{
			Name: name, Private: k.Private, Unnamed: k.Unnamed, Stores: implements[Alarmer](k) || implements[CallAnswerer](k), Update: k.Update,
			Keep: s.keep(name), Storage: k.Storage, Limit: k.Limit, New: k.newBehaviour,
			DeleteWhenEmpty: k.DeleteWhenEmpty,
		}
		if k.Lifetime > 0 {
			all[name].Lifetimes = room.Lifetimes{"*": k.Lifetime}
		}
	}
	all[DefaultKind].Lifetimes = maps.Clone(s.cfg.Lifetimes)
	return all
}

// keep returns which messages rooms of a kind keep.
func (s *System) keep(kind string) hub.Keep {
	keep := hub.Keep{Messages: s.cfg.History}
	if k := s.kinds[kind]; k != nil {
		keep = hub.Keep{Messages: cmp.Or(k.History, s.cfg.History), Bytes: k.HistoryBytes, Age: k.HistoryAge}
	}
	return keep
}

// Histories returns how many messages the rooms of each kind with a History keep. The configuration
// of Config.Store needs it.
func Histories(kinds []Kind) persistence.Histories {
	histories := persistence.Histories{}
	for i := range kinds {
		if kinds[i].History > 0 {
			histories[kinds[i].Name] = kinds[i].History
		}
	}
	return histories
}

// maxAnnouncedKinds is how many kinds a node tells other nodes about.
const maxAnnouncedKinds = 256

// announcedKinds returns the names of the kinds that other nodes are told about, or nil if there are
// too many.
func (s *System) announcedKinds() []string {
	names := slices.Sorted(maps.Keys(s.kinds))
	names = slices.DeleteFunc(names, func(name string) bool { return strings.HasPrefix(name, builtIn) })
	if len(names) > maxAnnouncedKinds {
		return nil
	}
	return names
}

// HasKind reports whether the program has this kind. It never blocks.
func (s *System) HasKind(kind string) bool {
	return s.kinds[kind] != nil && !strings.HasPrefix(kind, builtIn)
}

// Reachable reports whether clients can reach rooms of this kind: it exists and is not private. It
// never blocks.
func (s *System) Reachable(kind string) bool {
	k := s.kinds[kind]
	return k != nil && !k.Private
}

// TakesMessages reports whether clients may publish to rooms of this kind. It never blocks.
func (s *System) TakesMessages(kind string) bool {
	return s.Reachable(kind) && !s.kinds[kind].NoPublish
}

// Kinds returns the names of the kinds that clients can reach, sorted. It never blocks.
func (s *System) Kinds() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.kinds)), func(kind string) bool { return !s.Reachable(kind) })
}

// CallLimit returns Kind.Limit of a kind, or 0 if there is no such kind. It never blocks.
func (s *System) CallLimit(kind string) time.Duration {
	if k := s.kinds[kind]; k != nil {
		return k.Limit
	}
	return 0
}

// CheckKind returns nil if the program has this kind, a *MissingKindError if only other nodes have
// it, and otherwise ErrNoKind. It never blocks.
func (s *System) CheckKind(kind string) error {
	if s.HasKind(kind) {
		return nil
	}
	if s.cluster != nil {
		if nodes := s.cluster.peers.MissingKinds()[kind]; len(nodes) > 0 {
			return &MissingKindError{Kind: kind, Nodes: nodes}
		}
	}
	return ErrNoKind
}

// MissingKindError means that some nodes of the cluster don't have this kind, as during an update
// that adds it. Nothing was accepted, and another try may succeed: it is an ErrUnavailable.
type MissingKindError struct {
	Kind  string
	Nodes []string // without the kind
}

// Error implements error.
func (e *MissingKindError) Error() string {
	return fmt.Sprintf("nodes that don't know the kind %q: %s", e.Kind, strings.Join(e.Nodes, ", "))
}

// Is reports that the error is an ErrUnavailable.
func (e *MissingKindError) Is(target error) bool { return target == ErrUnavailable }

// kindReport logs kinds that some nodes don't have.
type kindReport struct {
	log  func(kind string, nodes []string) // nodes is empty when all have the kind
	last map[string]time.Time              // when a kind was logged last
}

// missingKindEvery is the time between two log lines about the same kind.
const missingKindEvery = time.Minute

// update logs what is new, and what has not been logged for a while.
func (r *kindReport) update(now time.Time, missing map[string][]string) {
	for _, kind := range slices.Sorted(maps.Keys(missing)) {
		if at, known := r.last[kind]; !known || now.Sub(at) >= missingKindEvery {
			r.last[kind] = now
			r.log(kind, missing[kind])
		}
	}
	for kind := range r.last {
		if missing[kind] == nil {
			delete(r.last, kind)
			r.log(kind, nil)
		}
	}
}

// kindProblem says in a few words which kinds a node lacks, or returns "".
func kindProblem(node string, missing map[string][]string) string {
	var kinds []string
	for kind, nodes := range missing {
		if slices.Contains(nodes, node) {
			kinds = append(kinds, kind)
		}
	}
	if len(kinds) == 0 {
		return ""
	}
	slices.Sort(kinds)
	return "runs a program without these kinds of rooms, which other nodes have: " + strings.Join(kinds, ", ")
}
