package actors

import (
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors/sse"
)

// Kind says what a sort of rooms does, and how much they may use. All nodes of a cluster need the
// same kinds.
type Kind struct {
	Name string // 1 to MaxKindLen of the characters that room names may have; not DefaultKind

	// New returns the behaviour of a room: a value with any of the methods Start, Fetch, Publish,
	// BeforeConnect, Connect, Disconnect, Update, Alarm and ResumeWork. Usually it is a pointer:
	//
	//	New: func() any { return new(Counter) }
	//
	// New is called when a room wakes up, and when its value was discarded. It may be called from any
	// goroutine. It must not block, and must return another pointer each time, because each room
	// has fields of its own. What takes time belongs in Start.
	//
	// Open and Config.Validate also call New, to see which methods there are. They return an error
	// if one of them has the wrong parameters or results.
	New func() any

	Update    time.Duration // interval at which Update is called while somebody listens; 0 for never
	Private   bool          // only the program and other rooms can reach the rooms, and clients cannot
	NoPublish bool          // clients can't publish to the rooms; without this and a method Publish, they can send any event
	Unnamed   bool          // updates have no event name, so that EventSource calls onmessage
	History   int           // how many messages a room keeps, at most MaxHistory; 0 for Config.History

	HistoryBytes int           // how many bytes these messages may have; 0 for any number
	HistoryAge   time.Duration // how old they may be when they are sent to a new stream; 0 for any age

	Storage int           // how many bytes of keys and values one room may store; 0 for DefaultStorage
	Limit   time.Duration // how long one call may take; 0 for DefaultLimit

	// Lifetime is how long a room stays after its last use; 0 for ever. Then it is deleted, at most a fifth
	// of that time later. A room is in use while somebody listens, and while it has an alarm or work.
	Lifetime time.Duration
	// DeleteWhenEmpty makes a room count as deleted while it stores nothing and has no alarm. When nobody
	// listens, it leaves the disks, with its messages and idempotency keys.
	DeleteWhenEmpty bool

	behaviour reflect.Type // type of what New returns; set by validate
	sample    any          // a value that New has returned; likewise
}

// stateless reports whether a value of the kind is as good as a new one: it has no fields, or New returns the
// same each time.
func (k *Kind) stateless(v any) bool {
	value := reflect.ValueOf(v)
	return !value.IsValid() || value.Kind() == reflect.Pointer && value.Type().Elem().Size() == 0 || value.Comparable() && v == k.sample
}

// implements reports whether the kind's behaviour implements the interface T.
func implements[T any](k *Kind) bool {
	return k != nil && k.behaviour != nil && k.behaviour.Implements(reflect.TypeFor[T]())
}

const (
	// MaxKindLen is the longest name of a kind, in bytes.
	MaxKindLen = 64
	// MaxHistory is the largest Kind.History. The messages are in memory while the room is awake,
	// on each node with a replica.
	MaxHistory = 10_000
	// DefaultStorage is Kind.Storage if it is 0.
	DefaultStorage = 32 << 20
	// MaxStorage is the largest Kind.Storage. What a room stores is in memory while it is awake,
	// on each node with a replica.
	MaxStorage = 128 << 20
	// DefaultLimit is Kind.Limit if it is 0.
	DefaultLimit = 30 * time.Second
)

// withDefaults returns the kind with defaults in place of zeros.
func (k Kind) withDefaults() Kind {
	if k.Storage == 0 {
		k.Storage = DefaultStorage
	}
	if k.Limit == 0 {
		k.Limit = DefaultLimit
	}
	return k
}

// validate returns everything that is wrong with the kind. It sets k.behaviour.
func (k *Kind) validate() error {
	var errs []error
	check := func(ok bool, problem string) {
		if !ok {
			errs = append(errs, fmt.Errorf("kind %q: %s", k.Name, problem))
		}
	}
	check(ParseKind(k.Name) == nil, fmt.Sprintf("the name is not 1 to %d letters of room names", MaxKindLen))
	check(k.Name != DefaultKind, "the name is that of the default kind")
	check(!strings.HasPrefix(k.Name, builtIn), "names that begin with "+builtIn+" are those of built-in kinds")
	check(k.New != nil, "New is required")
	check(k.Update >= 0, "Update must not be negative")
	check(k.History >= 0 && k.History <= MaxHistory, fmt.Sprintf("History must be 0 to %d", MaxHistory))
	check(k.HistoryBytes >= 0 && k.HistoryAge >= 0, "HistoryBytes and HistoryAge must not be negative")
	check(k.Storage >= 0 && k.Storage <= MaxStorage, fmt.Sprintf("Storage must be 0 to %d", MaxStorage))
	check(k.Limit >= 0, "Limit must not be negative")
	check(k.Lifetime == 0 || k.Lifetime >= MinLifetime, "Lifetime must be at least a second, or 0")
	if k.New != nil {
		var err error
		k.behaviour, err = k.inspect()
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// ParseKind returns ErrBadKind if no kind can have this name.
func ParseKind(name string) error {
	if len(name) == 0 || len(name) > MaxKindLen {
		return fmt.Errorf("%w: 1 to %d bytes", ErrBadKind, MaxKindLen)
	}
	for i := range len(name) {
		if !sse.NameByte(name[i]) {
			return fmt.Errorf("%w: byte %d is not one of A-Z a-z 0-9 . _ : ~ @ -", ErrBadKind, i)
		}
	}
	return nil
}

// behaviourMethods are the interfaces that a behaviour may implement. Each has one method.
var behaviourMethods = []reflect.Type{
	reflect.TypeFor[Starter](), reflect.TypeFor[Connecter](), reflect.TypeFor[Disconnecter](), reflect.TypeFor[Publisher](),
	reflect.TypeFor[Updater](), reflect.TypeFor[Alarmer](), reflect.TypeFor[Fetcher](), reflect.TypeFor[WorkResumer](),
	reflect.TypeFor[BeforeConnecter](),
}

// inspect calls New to see which methods the behaviour has. It returns an error for a method that
// rooms would not call because its parameters, results or receiver are wrong.
func (k *Kind) inspect() (t reflect.Type, err error) {
	complain := func(format string, args ...any) error {
		return fmt.Errorf("kind %q: "+format, append([]any{k.Name}, args...)...)
	}
	defer func() {
		if p := recover(); p != nil {
			err = complain("New panicked: %v", p)
		}
	}()
	behaviour := k.New()
	t = reflect.TypeOf(behaviour)
	if t == nil || t.Kind() == reflect.Pointer && reflect.ValueOf(behaviour).IsNil() {
		return nil, complain("New returned nil; it has to make a value with the methods of the room, as func() any { return new(Counter) } does. For rooms without code of their own it may return struct{}{}")
	}
	k.sample = behaviour
	var errs []error
	for _, want := range behaviourMethods {
		name := want.Method(0).Name
		right := signature(name, want.Method(0).Type, 0)
		if t.Implements(want) {
			continue
		}
		if m, ok := t.MethodByName(name); ok {
			errs = append(errs, complain("the room would never call the method %s of %v, because it is declared as %s and not as %s; if it is a helper of your own, give it another name",
				name, t, signature(name, m.Type, 1), right))
		} else if m, ok := reflect.PointerTo(t).MethodByName(name); ok {
			errs = append(errs, complain("the room would never call the method %s, because New returns a %v, and the method belongs to %v; return a pointer, as new(%v) does. The method has to be %s, and is %s",
				name, t, reflect.PointerTo(t), t, right, signature(name, m.Type, 1)))
		}
	}
	return t, errors.Join(errs...)
}

// signature returns the declaration of a method, without its first skip parameters.
func signature(name string, t reflect.Type, skip int) string {
	in := make([]string, 0, t.NumIn())
	for i := skip; i < t.NumIn(); i++ {
		in = append(in, t.In(i).String())
	}
	out := make([]string, t.NumOut())
	for i := range out {
		out[i] = t.Out(i).String()
	}
	results := strings.Join(out, ", ")
	if len(out) > 1 {
		results = "(" + results + ")"
	}
	return strings.TrimSpace(name + "(" + strings.Join(in, ", ") + ") " + results)
}

// warnOfNames logs methods whose names only resemble one that rooms call, such as OnPublish. They
// may be helpers, so this is not an error.
func warnOfNames(log *slog.Logger, k *Kind) {
	for m := range k.behaviour.Methods() {
		var meant reflect.Type // of the methods whose names are in this one, that with the longest
		for _, want := range behaviourMethods {
			name := want.Method(0).Name
			like := strings.Contains(strings.ToLower(m.Name), strings.ToLower(name)) && signature("", m.Type, 1) == signature("", want.Method(0).Type, 0)
			if like && (meant == nil || len(name) > len(meant.Method(0).Name)) {
				meant = want
			}
		}
		if meant != nil && !k.behaviour.Implements(meant) {
			log.Warn("rooms do not call this method: did you mean the other name?", "kind", k.Name, "method", m.Name, "called", meant.Method(0).Name)
		}
	}
}
