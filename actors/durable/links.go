package durable

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/parlor-sse/parlor/actors"
)

// link is what a subscription knows about a stream that it follows.
type link struct {
	Explicit bool   `json:"explicit,omitempty"` // it was named, and does not only match the pattern
	Stream   string `json:"stream,omitempty"`   // the id of the stream; empty if there is none yet
	Acked    string `json:"acked,omitempty"`    // the worker has dealt with everything before this offset
	Tail     string `json:"tail,omitempty"`     // the end of the stream
}

// pending reports whether there is something new for a worker.
func (l *link) pending() bool { return l.Tail > l.Acked }

// streamInfo describes a link to clients.
type streamInfo struct {
	Path    string `json:"path"`
	Type    string `json:"link_type"`
	Acked   string `json:"acked_offset"`
	Tail    string `json:"tail_offset,omitempty"`
	Pending bool   `json:"has_pending,omitempty"`
}

// Types of links.
const (
	byPattern = "glob"
	explicit  = "explicit"
)

func (l *link) info(path string) streamInfo {
	i := streamInfo{Path: path, Type: byPattern, Acked: l.Acked}
	if l.Explicit {
		i.Type = explicit
	}
	if i.Acked == "" {
		i.Acked = Start
	}
	return i
}

// maxLinks is how many bytes the links of a subscription may have as JSON, so that an answer has space
// for all of them. With short paths these are more than 4,000 streams.
const maxLinks = 900 << 10

// linkSize returns the size of a link as it counts towards maxLinks: at least the size of its JSON.
func linkSize(path string) int {
	text, _ := json.Marshal(path) // text can always be converted
	return len(text) + 180
}

// getLink returns the link to a stream.
func getLink(ctx *actors.Context, path string) (l link, known bool, err error) {
	known, err = ctx.Storage().GetJSON(linkPrefix+path, &l)
	return l, known, err
}

// putLink stores a link, and whether something is pending.
func putLink(ctx *actors.Context, path string, l link) error {
	var err error
	if l.pending() {
		err = ctx.Storage().Put(pendingPrefix+path, nil)
	} else {
		_, err = ctx.Storage().Delete(pendingPrefix + path)
	}
	if err != nil {
		return err
	}
	return ctx.Storage().PutJSON(linkPrefix+path, l)
}

// dropLink removes a link.
func (s *record) dropLink(ctx *actors.Context, path string) error {
	n, err := ctx.Storage().Delete(linkPrefix+path, pendingPrefix+path)
	if n > 0 {
		s.Size -= linkSize(path)
	}
	return err
}

// reserve makes space for one more link. A link that only matches the pattern, and has nothing pending, can
// go: the stream sends its next notification with the offset at which it continues. If all links are needed, the
// error is errLinks.
func (s *record) reserve(ctx *actors.Context, path string) error {
	size := linkSize(path)
	if s.Size+size > maxLinks {
		links, err := listJSON[link](ctx, linkPrefix)
		if err != nil {
			return err
		}
		for _, it := range links {
			if it.value.Explicit || it.value.pending() {
				continue
			}
			if err := s.dropLink(ctx, it.name); err != nil {
				return err
			}
			if s.Size+size <= maxLinks*9/10 { // so that the next ones need not look again
				break
			}
		}
	}
	if s.Size+size > maxLinks {
		return errLinks
	}
	s.Size += size
	return nil
}

// Refusals. After errNotFollowed a stream sends no more notifications, and after errLinks it tries again.
var (
	errNotFollowed = actors.Refuse(http.StatusNotFound, "not_followed", "The subscription does not follow this stream.")
	errLinks       = actors.Refuse(http.StatusInsufficientStorage, "too_many_links", "The subscription has as many streams as it can remember. Create another one for the others.")
)

// updateLink records where a stream ends.
func (s *record) updateLink(ctx *actors.Context, n notification) error {
	l, known, err := getLink(ctx, n.Path)
	if err != nil {
		return err
	}
	switch {
	case !known && (n.Stream == "" || !s.Config.Pattern.Match(n.Path) || n.Path == s.Config.WakeStream):
		return errNotFollowed
	case !known:
		if err := s.reserve(ctx, n.Path); err != nil {
			return err
		}
	case n.Stream == "" && !l.Explicit: // it was deleted
		if err := s.dropLink(ctx, n.Path); err != nil {
			return err
		}
		return s.save(ctx)
	}
	if l.Stream != n.Stream {
		l.Stream, l.Acked, l.Tail = n.Stream, n.From, ""
	}
	l.Tail = max(l.Tail, n.Tail)
	if err := putLink(ctx, n.Path, l); err != nil || known {
		return err
	}
	return s.save(ctx)
}

// answerNotification answers a stream that has something new.
func (b subscription) answerNotification(ctx *actors.Context, s *record, w http.ResponseWriter, n notification) error {
	if s == nil {
		return errNotFollowed
	}
	if err := s.updateLink(ctx, n); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	_, err := b.wake(ctx, s)
	return err
}

// link records streams that a client has named. Manager then asks each of them where it ends.
func (s *record) link(ctx *actors.Context, w http.ResponseWriter, paths []string) error {
	if slices.Contains(paths, s.Config.WakeStream) {
		return errOwnWakeStream.answer(w)
	}
	if err := s.linkAll(ctx, paths); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// linkAll records named streams.
func (s *record) linkAll(ctx *actors.Context, paths []string) error {
	for _, path := range paths {
		l, known, err := getLink(ctx, path)
		if err != nil {
			return err
		}
		if !known {
			if err := s.reserve(ctx, path); err != nil {
				return err
			}
		}
		l.Explicit = true
		if err := putLink(ctx, path, l); err != nil {
			return err
		}
	}
	s.Change++
	return s.save(ctx)
}

// unlink removes a stream that a client has named. If it matches the pattern, it stays.
func (s *record) unlink(ctx *actors.Context, w http.ResponseWriter, path string) error {
	w.WriteHeader(http.StatusNoContent)
	l, known, err := getLink(ctx, path)
	if err != nil || !known || !l.Explicit {
		return err
	}
	if l.Explicit = false; s.Config.Pattern.Match(path) {
		err = putLink(ctx, path, l)
	} else {
		err = s.dropLink(ctx, path)
	}
	if err != nil {
		return err
	}
	s.Change++
	return s.save(ctx)
}

// allLinks describes all streams of the subscription.
func allLinks(ctx *actors.Context) ([]streamInfo, error) {
	links, err := listJSON[link](ctx, linkPrefix)
	all := make([]streamInfo, len(links))
	for i, it := range links {
		all[i] = it.value.info(it.name)
	}
	return all, err
}

// maxSnapshot is how many bytes the streams of one wake may have. If more are pending, the next wake has them.
const maxSnapshot = 96 << 10

// pendingLinks describes the streams with something new, up to maxSnapshot. It goes on where the last wake
// ended, and sets Reached.
func (s *record) pendingLinks(ctx *actors.Context) ([]streamInfo, error) {
	most := maxSnapshot/linkSize("") + 1
	items, err1 := ctx.Storage().List(actors.ListOptions{Prefix: pendingPrefix, StartAfter: pendingPrefix + s.After, Limit: most})
	first, err2 := ctx.Storage().List(actors.ListOptions{Prefix: pendingPrefix, End: pendingPrefix + s.After + "\x00", Limit: most})
	all, size, err := []streamInfo{}, 0, errors.Join(err1, err2)
	s.Reached = ""
	for _, it := range append(items, first...) {
		path := strings.TrimPrefix(it.Key, pendingPrefix)
		if size += linkSize(path); size > maxSnapshot {
			s.Reached = all[len(all)-1].Path
			break
		}
		l, _, err := getLink(ctx, path)
		if err != nil {
			return nil, err
		}
		i := l.info(path)
		i.Tail, i.Pending = l.Tail, true
		all = append(all, i)
	}
	return all, err
}
