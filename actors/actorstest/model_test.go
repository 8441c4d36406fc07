package actorstest_test

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/actorstest"
)

// TestModel draws a program for a room and the events that it meets, and compares what happens with the
// manual's "What holds for every call" and "The life of a value". PARLOR_SEEDS sets the number of runs.
func TestModel(t *testing.T) {
	seeds, _ := strconv.Atoi(cmp.Or(os.Getenv("PARLOR_SEEDS"), "20"))
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := newModel(uint64(seed))
			actorstest.Run(t, m.run,
				actors.Kind{Name: "subject", Limit: callLimit, New: func() any { return &subject{model: m} }},
				actors.Kind{Name: "partner", New: func() any { return partner{m} }})
		})
	}
}

const callLimit = 5 * time.Second

// model draws what the program does, and records what it has to have done in the end.
type model struct {
	t *testing.T

	// The program is drawn once.
	feed     bool // Start begins work that never ends
	poison   bool // the first request begins work whose ResumeWork always panics
	troubles int  // of a hundred calls, so many end badly

	mu          sync.Mutex
	rng         *rand.Rand
	calm        bool     // nothing fails any more
	partnerAway bool     // the other room can't start
	current     *subject // the value that has started last
	calls       int      // so far; each has its number
	failed      []int    // calls that must have no effect
	accepted    []int    // calls that were answered
	running     map[string][]*actors.Work
	ended       map[string]bool      // work whose step has returned an error
	resumes     map[string]time.Time // when ResumeWork has failed
	setbacks    map[string]int       // calls for a work that have ended badly
	interrupted time.Time            // when the room was last ended from outside, which can lose its newest turns
}

func newModel(seed uint64) *model {
	rng := rand.New(rand.NewPCG(seed, 0))
	return &model{
		rng: rng, feed: rng.IntN(2) == 0, poison: rng.IntN(3) == 0, troubles: []int{0, 5, 15}[rng.IntN(3)],
		running: map[string][]*actors.Work{}, resumes: map[string]time.Time{}, ended: map[string]bool{},
		setbacks: map[string]int{},
	}
}

func (m *model) locked(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

func (m *model) draw(n int) (drawn int) {
	m.locked(func() { drawn = m.rng.IntN(n) })
	return drawn
}

// subject is the room's code. Each of its calls counts itself in a field and in storage, and stores under
// "owed/" what the room has to do because of it. What does that stores the same name under "done/".
type subject struct {
	*model
	count int
	held  []http.ResponseWriter
}

// call is the body of all methods. It does something, adds an effect by chance, and may end badly.
func (s *subject) call(ctx *actors.Context, method string, own func(number int) error) error {
	var number, outcome, effect int
	s.locked(func() {
		if s.current != s && ctx.Err() == nil {
			s.t.Errorf("%s is called on an earlier value", method)
		}
		s.calls++
		if number, effect = s.calls, s.rng.IntN(12); s.calm {
			effect = -1
		} else if s.rng.IntN(100) < s.troubles {
			outcome = 1 + s.rng.IntN(5)
			s.failed = append(s.failed, number)
		}
	})
	if stored := s.stored(ctx, "count"); stored != s.count {
		s.t.Errorf("%s finds %d in the field and %d in storage", method, s.count, stored)
	}
	if outcome == 1 {
		return actors.Refuse(409, "early", "Nothing was done.")
	}
	s.count++
	err := errors.Join(ctx.Storage().PutJSON("count", s.count), ctx.Storage().Put(fmt.Sprint("call/", number), nil), own(number), s.effect(ctx, method, effect, number))
	if err != nil {
		s.t.Errorf("%s: %v", method, err)
	}
	switch outcome {
	case 2:
		return actors.Refuse(409, "late", "Something was stored.")
	case 3:
		return errors.New("a drawn failure")
	case 4:
		panic("a drawn panic")
	case 5:
		time.Sleep(2 * callLimit)
	}
	return nil
}

// callFor is call on behalf of a work.
func (s *subject) callFor(work string, ctx *actors.Context, method string, own func(number int) error) error {
	var before int
	s.locked(func() { before = len(s.failed) })
	defer s.locked(func() { s.setbacks[work] += min(len(s.failed)-before, 1) })
	return s.call(ctx, method, own)
}

func (s *subject) stored(ctx *actors.Context, key string) (n int) {
	_, _ = ctx.Storage().GetJSON(key, &n)
	return n
}

func (s *subject) done(ctx *actors.Context, name string) error {
	return ctx.Storage().PutJSON("done/"+name, s.stored(ctx, "done/"+name)+1)
}

func nothing(int) error { return nil }

func (s *subject) effect(ctx *actors.Context, method string, effect, number int) error {
	name := func(kind string) string { return fmt.Sprint(kind, number) }
	owe := func(kind string) error { return ctx.Storage().Put("owed/"+name(kind), nil) }
	other := ctx.Room("partner", "p")
	switch effect {
	case 0:
		if len(ctx.Working()) == actors.MaxWork {
			return nil
		}
		return errors.Join(owe("work"), s.begin(ctx, name("work")))
	case 1:
		return errors.Join(owe("alarm"), ctx.Storage().Schedule(name("alarm"), time.Now().Add(time.Duration(s.draw(3))*time.Minute), 0))
	case 2:
		return errors.Join(owe("answer"), owe("call"), other.AskLasting(name("answer"), "/", name("call")))
	case 3:
		var err error
		if method == "Alarm" {
			err = owe("call")
		}
		return errors.Join(err, actors.Ask(other, "/", name("call"), func(ctx *actors.Context, _ string, _ error) {
			s.locked(func() {
				if s.current != s {
					s.t.Error("an answer reaches an earlier value")
				}
			})
		}))
	case 4:
		for _, w := range s.held {
			_ = ctx.Answer(w) // it may have waited for too long
		}
		s.held = nil
	case 5:
		return errors.Join(ctx.Broadcast("", number), ctx.Send("", number))
	case 6:
		var err error
		for i := len(ctx.Working()); method == "Publish" && i < actors.MaxWork; i++ {
			kind := fmt.Sprint("work", i, "-")
			err = errors.Join(err, owe(kind), s.begin(ctx, name(kind)))
		}
		return err
	}
	return nil
}

// begin begins work of two steps.
func (s *subject) begin(ctx *actors.Context, name string) error {
	return ctx.Go(name, func(w *actors.Work) error {
		s.locked(func() {
			if slices.ContainsFunc(s.running[name], func(other *actors.Work) bool { return other.Err() == nil }) {
				s.t.Errorf("%s runs twice at once", name)
			}
			s.running[name] = append(s.running[name], w)
		})
		if name == "feed" || name == "poison" {
			<-w.Done()
			return nil
		}
		for step := range 2 {
			time.Sleep(time.Duration(s.draw(20)) * time.Second) // without a look at the context
			var own error
			err := w.Do(func(ctx *actors.Context) error {
				own = s.callFor(name, ctx, "a step", func(int) error {
					if step == 0 || s.stored(ctx, "done/"+name) > 0 {
						return nil
					}
					return s.done(ctx, name)
				})
				if own != nil {
					s.locked(func() { s.ended[name] = true })
				}
				return own
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
}

func (s *subject) Start(ctx *actors.Context) error {
	s.locked(func() { s.current = s })
	s.count = s.stored(ctx, "count")
	if s.feed {
		if err := s.begin(ctx, "feed"); err != nil {
			s.t.Errorf("Start can't begin its work: %v", err)
		}
	}
	return ctx.Storage().Schedule("hourly", time.Now().Add(time.Hour), time.Hour)
}

func (s *subject) Fetch(ctx *actors.Context, w http.ResponseWriter, r *http.Request) error {
	if r.Method == http.MethodGet { // only waits
		s.held = append(s.held, w)
		return ctx.Hold(w)
	}
	if r.URL.Path == "/poison" {
		return s.begin(ctx, "poison")
	}
	return s.call(ctx, "Fetch", func(number int) error {
		if fmt.Fprint(w, number); r.URL.Path != "/hold" {
			return nil
		}
		s.held = append(s.held, w)
		return ctx.Hold(w)
	})
}

func (s *subject) Publish(ctx *actors.Context, m *actors.Message) error {
	return s.call(ctx, "Publish", func(number int) error { m.Answer = number; return nil })
}

func (s *subject) Connect(ctx *actors.Context, _ actors.Subscriber) error {
	return s.call(ctx, "Connect", nothing)
}

func (s *subject) Disconnect(ctx *actors.Context, _ actors.Subscriber) error {
	return s.call(ctx, "Disconnect", nothing)
}

func (s *subject) Alarm(ctx *actors.Context, a actors.AlarmInfo) error {
	return s.call(ctx, "Alarm", func(int) error { return s.done(ctx, a.Name) })
}

func (s *subject) CallAnswered(ctx *actors.Context, a actors.CallAnswer) error {
	return s.call(ctx, "CallAnswered", func(int) error { return errors.Join(a.Read(nil), s.done(ctx, a.Name)) })
}

func (s *subject) ResumeWork(ctx *actors.Context, name string) error {
	s.locked(func() {
		if time.Since(s.resumes[name]) < time.Second && time.Since(s.interrupted) > time.Second {
			s.t.Errorf("ResumeWork of %s is repeated without a pause", name)
		}
		s.resumes[name] = time.Now()
	})
	if name == "poison" {
		panic("a poisoned work")
	}
	err := s.callFor(name, ctx, "ResumeWork", func(int) error { return s.begin(ctx, name) })
	if err == nil {
		s.locked(func() { delete(s.resumes, name) })
	}
	return err
}

// partner counts the calls that it gets.
type partner struct{ *model }

func (p partner) Start(*actors.Context) (err error) {
	p.locked(func() {
		if p.partnerAway {
			err = errors.New("away")
		}
	})
	return err
}

func (p partner) Fetch(_ *actors.Context, w http.ResponseWriter, r *http.Request) error {
	actors.JSON(func(ctx *actors.Context, name string) (string, error) { return name, new(subject).done(ctx, name) }).ServeHTTP(w, r)
	return nil
}

// run lets the room meet its events, gives it time to finish, and checks what it has stored.
func (m *model) run(t *testing.T, n *actorstest.Node) {
	m.t = t
	room, began := n.Room("subject", "s"), time.Now()
	var clients sync.WaitGroup
	accept := func(answer []byte, err error) {
		if number, _ := strconv.Atoi(string(answer)); err == nil && number > 0 {
			m.locked(func() { m.accepted = append(m.accepted, number) })
		}
	}
	request := func(method, path string) {
		clients.Go(func() {
			reply, err := room.Call(method, path, "")
			accept(reply.Body, err)
		})
	}
	interrupt := func() { m.locked(func() { m.interrupted = time.Now() }) }
	if m.poison {
		room.Post("/poison", "")
		n.Restart(room.Key)
	}
	request(http.MethodPost, "/")
	for range 60 {
		switch event := m.draw(24); event {
		case 0:
			clients.Wait()
			interrupt()
			n.Crash()
		case 1:
			interrupt()
			n.Restart(room.Key)
		case 2:
			time.Sleep(3 * time.Minute) // long enough to fall asleep
		case 3:
			m.locked(func() { m.partnerAway = !m.partnerAway })
			n.Restart(n.Room("partner", "p").Key)
		case 4, 5:
			request(http.MethodGet, "/")
		case 6, 7:
			request(http.MethodPost, "/hold")
		case 8:
			s := room.Connect("")
			time.Sleep(time.Second)
			s.Close()
		case 9, 10:
			clients.Go(func() {
				receipt, err := room.Publish("", "{}")
				accept(receipt.Answer, err)
			})
		default:
			request(http.MethodPost, "/")
		}
		time.Sleep([]time.Duration{0, time.Millisecond, 700 * time.Millisecond, 3 * time.Second}[m.draw(4)])
	}
	clients.Wait()
	m.locked(func() { m.calm, m.partnerAway = true, false })
	time.Sleep(3*time.Hour + 30*time.Minute - time.Since(began))
	m.check(room, n.Room("partner", "p").Stored())
}

func (m *model) check(room *actorstest.Room, atPartner map[string]string) {
	t := m.t
	room.Post("/", "")
	stored := room.Stored()
	m.mu.Lock()
	defer m.mu.Unlock()
	has := func(number int) bool { _, ok := stored[fmt.Sprint("call/", number)]; return ok }
	if i := slices.IndexFunc(m.failed, has); i >= 0 {
		t.Errorf("call %d has failed, and is stored", m.failed[i])
	}
	if i := slices.IndexFunc(m.accepted, func(number int) bool { return !has(number) }); i >= 0 {
		t.Errorf("call %d was answered, and is not stored", m.accepted[i])
	}
	calls := 0
	for key := range stored {
		if strings.HasPrefix(key, "call/") {
			calls++
		}
		name, owed := strings.CutPrefix(key, "owed/")
		givenUp := m.ended[name] || m.setbacks[name] > actors.MaxAlarmRetries
		if done := stored["done/"+name] + atPartner["done/"+name]; owed && done != "1" && !(givenUp && done == "") {
			t.Errorf("%s was done %q times", name, done)
		}
	}
	if stored["count"] != fmt.Sprint(calls) {
		t.Errorf("%d calls have counted to %s", calls, stored["count"])
	}
	if stored["done/hourly"] != "3" {
		t.Errorf("the hourly alarm was called %q times in three hours and a half", stored["done/hourly"])
	}
	in, err := room.Node.Inspect(t.Context(), room.Key, actors.InspectOptions{})
	if left := fmt.Sprint(in.Work, in.Held, in.Calls, err); left != map[bool]string{false: "[] 0 0 <nil>", true: "[{feed true}] 0 0 <nil>"}[m.feed] {
		t.Errorf("work, held requests, calls and error in the end: %s", left)
	}
}
