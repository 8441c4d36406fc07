// Command tokens has rooms that store and send tokens as fast as they can, for BenchmarkTokens.
package main

import (
	"errors"
	"net/http"
	"strconv"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cmd/serve"
)

type writer struct{}

// Fetch answers when ?count= tokens are committed, one after the other.
func (writer) Fetch(ctx *actors.Context, w http.ResponseWriter, r *http.Request) error {
	count, err := strconv.Atoi(r.URL.Query().Get("count"))
	return errors.Join(err, ctx.Hold(w), ctx.Go("answer", func(work *actors.Work) error {
		for i := range count {
			err := work.Do(func(ctx *actors.Context) error {
				return errors.Join(ctx.Storage().Put(strconv.Itoa(i), []byte("token")), ctx.Broadcast("token", "token"))
			})
			if err != nil {
				return err
			}
		}
		return work.Do(func(ctx *actors.Context) error { return ctx.Answer(w) })
	}))
}

func main() {
	serve.Main(serve.Program{Name: "tokens", Kinds: []actors.Kind{{Name: "writer", New: func() any { return writer{} }}}})
}
