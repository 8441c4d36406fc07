package actorstest_test

import (
	"errors"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/actorstest"
)

// code is a behaviour whose methods a test writes.
type code struct {
	fetch  func(*actors.Context, http.ResponseWriter, *http.Request) error
	alarm  func(*actors.Context, actors.AlarmInfo) error
	resume func(*actors.Context, string) error
}

func (c *code) Fetch(ctx *actors.Context, w http.ResponseWriter, r *http.Request) error {
	return c.fetch(ctx, w, r)
}
func (c *code) Alarm(ctx *actors.Context, a actors.AlarmInfo) error { return c.alarm(ctx, a) }
func (c *code) ResumeWork(ctx *actors.Context, name string) error   { return c.resume(ctx, name) }

// run calls f with a room of the code.
func (c code) run(t *testing.T, f func(t *testing.T, r *actorstest.Room)) {
	actorstest.Run(t, func(t *testing.T, n *actorstest.Node) { f(t, n.Room("code", "a")) },
		actors.Kind{Name: "code", New: func() any { own := c; return &own }})
}

// pass lets time pass, after which the test may read what the room's code has written.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func forever(w *actors.Work) error { <-w.Done(); return nil }

func TestAllWorkIsResumed(t *testing.T) {
	resumed := 0
	code{
		fetch: func(ctx *actors.Context, _ http.ResponseWriter, r *http.Request) error {
			return ctx.Go(r.URL.Path, forever)
		},
		resume: func(ctx *actors.Context, name string) error { resumed++; return ctx.Go(name, forever) },
	}.run(t, func(t *testing.T, r *actorstest.Room) {
		for i := range actors.MaxWork {
			r.Post(fmt.Sprint("/", i), "")
		}
		r.Node.Crash()
		pass(time.Hour)
		in, err := r.Node.Inspect(t.Context(), r.Key, actors.InspectOptions{})
		expect(t, "resumed, unfinished, error", fmt.Sprint(resumed, len(in.Work), err), "16 16 <nil>")
	})
}

func TestWorkThatAlwaysFailsIsGivenUp(t *testing.T) {
	for name, resume := range map[string]func(*actors.Context, string) error{
		"an error": func(*actors.Context, string) error { return errors.New("no") },
		"a panic":  func(*actors.Context, string) error { panic("no") },
		"a step that panics": func(ctx *actors.Context, name string) error {
			return ctx.Go(name, func(w *actors.Work) error { return w.Do(func(*actors.Context) error { panic("no") }) })
		},
	} {
		tries := 0
		code{
			fetch:  func(ctx *actors.Context, _ http.ResponseWriter, _ *http.Request) error { return ctx.Go("job", forever) },
			resume: func(ctx *actors.Context, name string) error { tries++; return resume(ctx, name) },
		}.run(t, func(t *testing.T, r *actorstest.Room) {
			r.Post("/", "")
			r.Move()
			pass(time.Hour)
			expect(t, "tries with "+name, tries, 1+actors.MaxAlarmRetries)
			r.Post("/", "") // the name is free
		})
	}
}

func TestNameOfWorkIsFreeForTheAlarmOfItsLastStep(t *testing.T) {
	rounds := 0
	again := func(ctx *actors.Context) error { return ctx.Storage().SetAlarm(time.Now()) }
	code{
		fetch: func(ctx *actors.Context, _ http.ResponseWriter, _ *http.Request) error { return again(ctx) },
		alarm: func(ctx *actors.Context, _ actors.AlarmInfo) error {
			if rounds++; rounds == 10 {
				return nil
			}
			return ctx.Go("round", func(w *actors.Work) error {
				defer time.Sleep(time.Millisecond)
				return w.Do(again)
			})
		},
	}.run(t, func(t *testing.T, r *actorstest.Room) {
		r.Post("/", "")
		pass(time.Second) // less than the pause after a failure
		expect(t, "rounds", rounds, 10)
	})
}

func TestRepeatingAlarmKeepsItsTime(t *testing.T) {
	var first time.Time
	var called []string
	code{
		fetch: func(ctx *actors.Context, _ http.ResponseWriter, _ *http.Request) error {
			first = time.Now().Add(time.Hour)
			return ctx.Storage().Schedule("hourly", first, time.Hour)
		},
		alarm: func(_ *actors.Context, a actors.AlarmInfo) error {
			switch late := time.Since(first); {
			case late < 10*time.Second:
				return errors.New("not yet")
			case late > time.Hour-time.Minute && late < 2*time.Hour-time.Minute:
				panic("all tries of the second hour")
			}
			called = append(called, fmt.Sprint(a.Scheduled.Sub(first), " at ", time.Since(first)))
			return nil
		},
	}.run(t, func(t *testing.T, r *actorstest.Room) {
		r.Post("/", "")
		pass(3*time.Hour + time.Minute)
		expect(t, "calls", fmt.Sprint(called), "[0s at 14s 2h0m0s at 2h0m0s]")
	})
}

func TestRefusalIsRememberedWithItsKey(t *testing.T) {
	status := 0
	code{fetch: func(*actors.Context, http.ResponseWriter, *http.Request) error {
		return actors.Refuse(status, fmt.Sprint("s", status), "No.")
	}}.run(t, func(t *testing.T, r *actorstest.Room) {
		var got []string
		for _, status = range []int{503, 429, 402, 409} {
			got = append(got, r.With("Idempotency-Key", "k").Post("/", ""))
			r.Node.Crash()
		}
		expect(t, "answers", fmt.Sprint(got), "[s503 s429 s402 s402]")
	})
}

func TestOneEventForEachListener(t *testing.T) {
	const listeners = 300
	code{fetch: func(ctx *actors.Context, w http.ResponseWriter, _ *http.Request) error {
		for _, s := range ctx.Subscribers() {
			if err := ctx.SendToStream(s.ID, "you", s.Client); err != nil {
				return err
			}
		}
		more := 0
		for ctx.Send("", more) == nil {
			more++
		}
		fmt.Fprint(w, more)
		return nil
	}}.run(t, func(t *testing.T, r *actorstest.Room) {
		var last *actorstest.Stream
		for i := range listeners {
			last = r.Connect(fmt.Sprint(i))
		}
		pass(time.Second)
		expect(t, "further events", r.Post("/", ""), fmt.Sprint(actors.MaxBroadcasts))
		expect(t, "the last listener's event", last.Next(), `you "299"`)
	})
}

type wrapped struct{ http.ResponseWriter }

func (w wrapped) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func TestHoldBehindMiddlewareAndAskWithoutThen(t *testing.T) {
	code{fetch: func(ctx *actors.Context, w http.ResponseWriter, r *http.Request) error {
		if r.URL.Path == "/hear" {
			return ctx.Storage().Put("heard", nil)
		}
		w = wrapped{w}
		return errors.Join(ctx.Hold(w), actors.Ask[int, int](ctx.Room("code", "a"), "/hear", 1, nil), ctx.Go("later", func(work *actors.Work) error {
			pass(time.Second)
			return work.Do(func(ctx *actors.Context) error { fmt.Fprint(w, "later"); return ctx.Answer(w) })
		}))
	}}.run(t, func(t *testing.T, r *actorstest.Room) {
		expect(t, "the answer", r.Get("/"), "later")
		synctest.Wait()
		expect(t, "stored", fmt.Sprint(r.Stored()), "map[heard:]")
	})
}

func TestRareFailuresDoNotEndWork(t *testing.T) {
	tries := 0
	code{
		fetch: func(ctx *actors.Context, _ http.ResponseWriter, _ *http.Request) error {
			return ctx.Go("feed", forever)
		},
		resume: func(ctx *actors.Context, name string) error {
			if tries++; tries%2 == 1 {
				return errors.New("not now")
			}
			return ctx.Go(name, forever)
		},
	}.run(t, func(t *testing.T, r *actorstest.Room) {
		r.Post("/", "")
		for range 10 {
			r.Move()
			pass(time.Hour)
		}
		expect(t, "calls of ResumeWork", tries, 20)
	})
}
