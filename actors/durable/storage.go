package durable

import (
	"encoding/json"
	"strings"

	"github.com/parlor-sse/parlor/actors"
)

// hasKeys reports whether the room stores a key with this prefix.
func hasKeys(ctx *actors.Context, prefix string) (bool, error) {
	items, err := ctx.Storage().List(actors.ListOptions{Prefix: prefix, Limit: 1})
	return len(items) > 0, err
}

// entry is a stored value, with its key after the prefix.
type entry[T any] struct {
	name  string
	value T
}

// listJSON returns all values whose keys have this prefix, in the order of the keys.
func listJSON[T any](ctx *actors.Context, prefix string) ([]entry[T], error) {
	items, err := ctx.Storage().List(actors.ListOptions{Prefix: prefix})
	all := make([]entry[T], len(items))
	for i, it := range items {
		all[i].name = strings.TrimPrefix(it.Key, prefix)
		if err := json.Unmarshal(it.Value, &all[i].value); err != nil {
			return nil, err
		}
	}
	return all, err
}

// deleteAllExcept deletes all alarms, and all keys without one of these prefixes.
func deleteAllExcept(ctx *actors.Context, prefixes ...string) error {
	var kept []actors.Item
	for _, prefix := range prefixes {
		items, err := ctx.Storage().List(actors.ListOptions{Prefix: prefix})
		if err != nil {
			return err
		}
		kept = append(kept, items...)
	}
	if err := ctx.Storage().DeleteAll(); err != nil {
		return err
	}
	for _, it := range kept {
		if err := ctx.Storage().Put(it.Key, it.Value); err != nil {
			return err
		}
	}
	return nil
}

// removeKeys removes all values that List would return.
func removeKeys(ctx *actors.Context, which actors.ListOptions) error {
	for which.Limit = actors.MaxStorageBatch; ; {
		items, err := ctx.Storage().List(which)
		if err != nil || len(items) == 0 {
			return err
		}
		keys := make([]string, len(items))
		for i, it := range items {
			keys[i] = it.Key
		}
		if _, err := ctx.Storage().Delete(keys...); err != nil {
			return err
		}
	}
}
