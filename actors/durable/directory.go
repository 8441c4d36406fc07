package durable

import (
	"errors"
	"fmt"
	"hash/fnv"
	"net/http"
	"strings"

	"github.com/parlor-sse/parlor/actors"
)

// Some rooms are not streams but the directory of all streams. Each has a part of the paths, and the
// patterns of all subscriptions. A new stream adds its path and gets the matching subscriptions. A new
// subscription adds its pattern and gets the matching paths. A room handles one request at a time, so
// the second of the two always finds the first.
//
// A stream answers its creator without waiting for the directory, so that creating it takes one commit
// and needs no other room. So a pattern may arrive before the path of a slightly older stream. The
// subscription then gets that stream from its beginning: it may get old data, but misses nothing.
const (
	directoryRooms  = 16 // must never change
	directoryPrefix = "~~directory."

	listPath    = "/list"
	pathsPath   = "/paths"
	watchPath   = "/watch"
	unwatchPath = "/unwatch"

	pathPrefix    = "path/"    // and the path, a NUL, and the id of the stream
	patternPrefix = "pattern/" // and the subscription
)

// MaxPath is the length of the longest path that can have subscriptions, in bytes.
const MaxPath = 1024

// maxPatterns is how many subscriptions may have a pattern.
const maxPatterns = 1000

// directoryRoom returns the name of room i of the directory.
func directoryRoom(i int) string { return fmt.Sprint(directoryPrefix, i) }

// directoryRoomOf returns the room that lists a path. The paths are spread evenly.
func directoryRoomOf(path string) string {
	h := fnv.New32a()
	_, _ = h.Write([]byte(path)) // never fails
	return directoryRoom(int(h.Sum32() % directoryRooms))
}

// directory answers other rooms, and those who create subscriptions.
func directory(ctx *actors.Context, w http.ResponseWriter, r *http.Request) error {
	switch r.URL.Path {
	case listPath:
		return withJSON(r, func(q listing) error { return list(ctx, w, q) })
	case pathsPath:
		q := r.URL.Query()
		paths, err := pathsAfter(ctx, q.Get("after"), q.Get("prefix"), func(string) bool { return true })
		if err != nil {
			return err
		}
		return answerJSON(w, http.StatusOK, paths)
	case watchPath:
		return withJSON(r, func(q watcher) error { return watch(ctx, w, q) })
	case releasePath:
		_, err := ctx.Storage().Delete(pathPrefix + r.URL.Query().Get("fork"))
		w.WriteHeader(http.StatusNoContent)
		return err
	case unwatchPath:
		return withJSON(r, func(q watcher) error { return unwatch(ctx, w, q) })
	}
	return errNoStream
}

// listing is a new stream.
type listing struct {
	Path   string `json:"path"`
	Stream string `json:"stream"` // its id
}

// entry returns what the directory stores.
func (l listing) entry() string { return l.Path + "\x00" + l.Stream }

// list records a stream, and answers with the subscriptions whose patterns match.
func list(ctx *actors.Context, w http.ResponseWriter, l listing) error {
	err := ctx.Storage().Put(pathPrefix+l.entry(), nil)
	if errors.Is(err, actors.ErrStorageFull) {
		return actors.Refuse(http.StatusInsufficientStorage, "too_many_streams", "The cluster has as many streams as it can list. Delete some of them.")
	}
	if err != nil {
		return err
	}
	patterns, err := ctx.Storage().List(actors.ListOptions{Prefix: patternPrefix})
	if err != nil {
		return err
	}
	subscriptions := []string{}
	for _, it := range patterns {
		if _, pattern, _ := strings.Cut(string(it.Value), " "); Glob(pattern).Match(l.Path) {
			subscriptions = append(subscriptions, strings.TrimPrefix(it.Key, patternPrefix))
		}
	}
	return answerJSON(w, http.StatusOK, subscriptions)
}

// watcher is a subscription with a pattern.
type watcher struct {
	Subscription string `json:"subscription"`
	Instance     string `json:"made"` // identifies it among all subscriptions that have had this id
	Pattern      string `json:"pattern,omitempty"`
	After        string `json:"after,omitempty"` // the last path of the previous page
}

// pathsPage is how many paths an answer has. The last one has fewer. Even if each byte of the longest
// paths has to be escaped, the answer fits into actors.MaxAnswer.
const pathsPage = 150

// watch records a pattern, and answers with the next paths that match.
func watch(ctx *actors.Context, w http.ResponseWriter, q watcher) error {
	if q.After == "" {
		patterns, err := ctx.Storage().List(actors.ListOptions{Prefix: patternPrefix})
		if err != nil {
			return err
		}
		if _, known := ctx.Storage().Get(patternPrefix + q.Subscription); !known && len(patterns) >= maxPatterns {
			return fail(w, http.StatusInsufficientStorage, "TOO_MANY_SUBSCRIPTIONS", "%d subscriptions have a pattern already, which is the limit. Delete some, or name the streams.", maxPatterns)
		}
		if err := ctx.Storage().Put(patternPrefix+q.Subscription, []byte(q.Instance+" "+q.Pattern)); err != nil {
			return err
		}
	}
	glob := Glob(q.Pattern)
	paths, err := pathsAfter(ctx, q.After, strings.TrimSuffix(glob.Prefix(), "/"), glob.Match)
	if err != nil {
		return err
	}
	return answerJSON(w, http.StatusOK, paths)
}

// pathsAfter returns the next pathsPage paths that begin with prefix and match, in their order.
func pathsAfter(ctx *actors.Context, after, prefix string, match func(path string) bool) ([]string, error) {
	paths, options := []string{}, actors.ListOptions{Prefix: pathPrefix + prefix, Limit: pathsPage}
	if after != "" {
		options.StartAfter = pathPrefix + after + "\x01" // after all streams with this path
	}
	for {
		items, err := ctx.Storage().List(options)
		if err != nil {
			return nil, err
		}
		for _, it := range items {
			path, _, _ := strings.Cut(strings.TrimPrefix(it.Key, pathPrefix), "\x00")
			if match(path) && (len(paths) == 0 || paths[len(paths)-1] != path) {
				paths = append(paths, path)
			}
			options.StartAfter = it.Key
			if len(paths) == pathsPage {
				return paths, nil
			}
		}
		if len(items) < pathsPage {
			return paths, nil
		}
	}
}

// unwatch forgets the pattern of a subscription that was deleted.
func unwatch(ctx *actors.Context, w http.ResponseWriter, q watcher) error {
	w.WriteHeader(http.StatusNoContent)
	if value, _ := ctx.Storage().Get(patternPrefix + q.Subscription); !strings.HasPrefix(string(value), q.Instance+" ") {
		return nil // a later one has the same id
	}
	_, err := ctx.Storage().Delete(patternPrefix + q.Subscription)
	return err
}
