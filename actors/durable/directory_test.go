package durable_test

import (
	"context"
	"fmt"
	"hash/fnv"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors/actorstest"
	"github.com/parlor-sse/parlor/actors/durable"
)

// TestList lists streams page by page. Most are in one room of the directory, and their paths are as long
// as possible and have to be escaped, so that an answer of this room has only some of them.
func TestList(t *testing.T) {
	t.Parallel()
	actorstest.Run(t, func(t *testing.T, n *actorstest.Node) {
		s := subscribing(t, n)
		list := func(prefix string, limit int) (all []string) {
			t.Helper()
			for after := ""; ; {
				paths, next, err := s.List(context.Background(), prefix, after, limit)
				if err != nil || len(paths) > limit || next != "" && (len(paths) == 0 || next != paths[len(paths)-1]) {
					t.Fatalf("after %.50q there are %d paths and then %.50q: %v", after, len(paths), next, err)
				}
				if all = append(all, paths...); next == "" {
					return all
				}
				after = next
			}
		}
		var paths []string
		together := 0
		for i := 0; together < 200; i++ {
			path := fmt.Sprintf("%s%05d", strings.Repeat("\x01", durable.MaxPath-5), i)
			h := fnv.New32a()
			fmt.Fprint(h, path)
			if h.Sum32()%16 == 0 {
				together++
			} else if i%10 != 0 {
				continue
			}
			paths = append(paths, path)
		}
		paths = append(paths, "a", "a/1", "a0", "ä")
		for _, path := range paths {
			s.want(http.StatusCreated, http.MethodPut, path, nil, durable.HeaderPath, path)
		}
		time.Sleep(time.Second) // the directory learns of a stream a moment later
		for _, limit := range []int{7, 1000} {
			if got := list("", limit); !slices.Equal(got, paths) {
				t.Errorf("in pages of %d there are %d paths, want %d", limit, len(got), len(paths))
			}
		}
		s.want(http.StatusNoContent, http.MethodDelete, "a0", nil)
		s.want(http.StatusNoContent, http.MethodDelete, "a/1", nil)
		s.want(http.StatusCreated, http.MethodPut, "a/1", nil, durable.HeaderPath, "a/1")
		time.Sleep(time.Second)
		if got := list("a", 10); !slices.Equal(got, []string{"a", "a/1"}) {
			t.Errorf("paths that begin with a are %q", got)
		}
	}, durable.Kind())
}
