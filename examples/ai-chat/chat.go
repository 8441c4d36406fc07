package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/parlor-sse/parlor/actors"
)

// Chat is a room with a conversation. Questions are messages of the room. Each answer is a durable
// stream, which the room writes in the background.
type Chat struct{}

const maxQuestion = 10_000 // bytes

// Fetch implements actors.Fetcher. It takes a question, which is the body of a POST request.
func (*Chat) Fetch(ctx *actors.Context, _ http.ResponseWriter, r *http.Request) error {
	question, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	if r.Method != http.MethodPost || len(question) == 0 || len(question) > maxQuestion {
		return actors.Refuse(http.StatusBadRequest, "no_question", "POST a question of 1 to 10,000 bytes.")
	}
	var n int
	if _, err := ctx.Storage().GetJSON("questions", &n); err != nil {
		return err
	}
	n++
	a := &Answer{Key: fmt.Sprintf("answer/%d", n), Stream: fmt.Sprintf("ai-chat/%s/%d", ctx.Name(), n), Question: string(question)}
	return errors.Join(ctx.Storage().PutJSON("questions", n), a.save(ctx), ctx.Go(a.Key, a.write))
}

// ResumeWork implements actors.WorkResumer. It continues an answer after the room's node has died.
func (*Chat) ResumeWork(ctx *actors.Context, key string) error {
	a := &Answer{}
	if _, err := ctx.Storage().GetJSON(key, a); err != nil {
		return err
	}
	return ctx.Go(key, a.write)
}
