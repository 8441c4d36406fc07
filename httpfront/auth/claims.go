package auth

import (
	"encoding/json"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/parlor-sse/parlor/actors"
)

// Claims are the claims of a verified token. They must not be changed.
type Claims struct {
	Subject string    // the user; may be empty
	Expires time.Time // zero means never, which only Config.Lasting allows
	Token   [16]byte  // identifies the token without revealing it: the beginning of its SHA-256

	// Subscribe and Publish are the rooms that the client may subscribe and publish to. An
	// entry is a name, or a prefix followed by "*". An entry for an object id must be the
	// whole id or "*". Kinds are the kinds of these rooms: nil means only the default kind,
	// and "*" means all.
	Subscribe []string
	Publish   []string
	Kinds     []string
	Presence  bool     // may see the subscribers of the rooms in Subscribe
	Delete    []string // the rooms that the client may delete, written as in Subscribe
	Inspect   []string // the rooms whose stored values, alarms and work the client may see

	Payload json.RawMessage // the whole signed payload
}

// maxPatterns is the maximum length of each list in a token's grants.
const maxPatterns = 100

// Grants is the claim "parlor" of a token. The fields mean the same as in Claims. A token without
// this claim grants nothing.
type Grants struct {
	Subscribe []string `json:"subscribe,omitempty"`
	Publish   []string `json:"publish,omitempty"`
	Presence  bool     `json:"presence,omitempty"`
	Kinds     []string `json:"kinds,omitempty"`
	Delete    []string `json:"delete,omitempty"`
	Inspect   []string `json:"inspect,omitempty"`
}

// check returns what is wrong with the grants, or "".
func (g *Grants) check() string {
	for _, list := range [][]string{g.Subscribe, g.Publish, g.Delete, g.Inspect, g.Kinds} {
		if len(list) > maxPatterns {
			return "a list in the token's grants has more than 100 entries"
		}
	}
	if slices.ContainsFunc(slices.Concat(g.Subscribe, g.Publish, g.Delete, g.Inspect), badPattern) {
		return "the token's grants have a pattern that no room name can match"
	}
	if slices.ContainsFunc(g.Kinds, badKind) {
		return "the token's grants have an invalid kind"
	}
	// People could confuse an empty list with a missing one, which means the default kind.
	if g.Kinds != nil && len(g.Kinds) == 0 {
		return "the token's grants have an empty list of kinds"
	}
	return ""
}

// badPattern reports whether no room and no durable stream can match the pattern. A pattern may
// have any text that a URL may have for a room.
func badPattern(pattern string) bool {
	prefix, wild := strings.CutSuffix(pattern, "*")
	if wild && prefix == "" {
		return false
	}
	if _, err := actors.ParseRoom(prefix); err == nil {
		return false
	}
	return prefix == "" || len(prefix) > maxPatternBytes || strings.Contains(prefix, "*") ||
		strings.ContainsFunc(prefix, unicode.IsControl) || pattern != strings.TrimSpace(pattern)
}

// maxPatternBytes is the length of the longest pattern, which is that of the longest path of a stream.
const maxPatternBytes = 1024

func badKind(kind string) bool { return kind != "*" && actors.ParseKind(kind) != nil }

// MaySubscribe reports whether the client may subscribe to the room. The room is a name or an
// object id, as the client wrote it.
func (c *Claims) MaySubscribe(kind, room string) bool {
	return c.reaches(kind) && matchesRoom(c.Subscribe, kind, room)
}

// MayPublish reports whether the client may publish to the room.
func (c *Claims) MayPublish(kind, room string) bool {
	return c.reaches(kind) && matchesRoom(c.Publish, kind, room)
}

// MayDelete reports whether the client may delete the room.
func (c *Claims) MayDelete(kind, room string) bool {
	return c.Unlimited() || c.reaches(kind) && matchesRoom(c.Delete, kind, room)
}

// MayInspect reports whether the client may see everything that the room has.
func (c *Claims) MayInspect(kind, room string) bool {
	return c.Unlimited() || c.reaches(kind) && matchesRoom(c.Inspect, kind, room)
}

// MaySeeSubscribers reports whether the client may see who is subscribed to the room.
func (c *Claims) MaySeeSubscribers(kind, room string) bool {
	return c.Presence && c.MaySubscribe(kind, room)
}

// All reports whether the client may subscribe to every room of the default kind. Such clients may
// also list rooms and members.
func (c *Claims) All() bool {
	return c.reaches(actors.DefaultKind) && slices.Contains(c.Subscribe, "*")
}

// Unlimited reports whether the client may subscribe and publish to every room of every kind. Only
// such clients get a backup.
func (c *Claims) Unlimited() bool {
	return slices.Contains(c.Kinds, "*") && slices.Contains(c.Subscribe, "*") && slices.Contains(c.Publish, "*")
}

// reaches reports whether the grants include rooms of that kind.
func (c *Claims) reaches(kind string) bool {
	if c.Kinds == nil {
		return kind == actors.DefaultKind
	}
	return slices.Contains(c.Kinds, kind) || slices.Contains(c.Kinds, "*")
}

// matchesRoom is matches, but a pattern that is no name stands for the name that a URL makes of the
// same text: orders/7 for orders~2F7. Durable streams and their subscriptions are named by their texts.
func matchesRoom(patterns []string, kind, room string) bool {
	if matches(patterns, room) {
		return true
	}
	if strings.HasPrefix(kind, "durable.") || !strings.Contains(room, "~") {
		return false
	}
	return slices.ContainsFunc(patterns, func(p string) bool {
		text, wild := strings.CutSuffix(p, "*")
		if _, err := actors.ParseRoom(text); err == nil {
			return false
		}
		if !wild {
			return room == actors.RoomFor(text)
		}
		prefix, whole := strings.CutSuffix(actors.RoomFor(text+"-"), "-") // a long text ends with a hash
		return whole && strings.HasPrefix(room, prefix)
	})
}

// matches reports whether one of the patterns matches the room. A prefix never matches an object
// id: everybody can compute the id of any name, so an id with the right prefix could be that of
// another room.
func matches(patterns []string, room string) bool {
	for _, p := range patterns {
		prefix, wild := strings.CutSuffix(p, "*")
		switch {
		case room == p, p == "*":
			return true
		case wild && strings.HasPrefix(room, prefix) && !likeObjectID(room):
			return true
		}
	}
	return false
}

// likeObjectID reports whether a room's name has the form of an object id.
func likeObjectID(room string) bool {
	return len(room) == idDigits && strings.Trim(room, "0123456789abcdefABCDEF") == ""
}

// idDigits is the length of an object id.
const idDigits = 64
