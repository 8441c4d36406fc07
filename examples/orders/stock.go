package main

import (
	"net/http"

	"github.com/parlor-sse/parlor/actors"
)

// Stock is the room of one item. Only orders can reach it.
type Stock struct{}

// initialStock is how many of each item there are at first.
const initialStock = 2

// Fetch changes the number of items by the number in the request, and answers with what is left.
func (Stock) Fetch(_ *actors.Context, w http.ResponseWriter, r *http.Request) error {
	actors.JSON(func(ctx *actors.Context, change int) (int, error) {
		left := initialStock
		if _, err := ctx.Storage().GetJSON("left", &left); err != nil {
			return 0, err
		}
		if left += change; left < 0 {
			return 0, actors.Refuse(http.StatusConflict, "sold_out", "There is no "+ctx.Text()+" left.")
		}
		return left, ctx.Storage().PutJSON("left", left)
	}).ServeHTTP(w, r)
	return nil
}
