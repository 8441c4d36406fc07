package durable

import (
	"encoding/json"
	"strings"
)

// StateItem is the key under which a store has the state of a stream.
const StateItem = ownItems + stateKey

// Summary is what an operator needs to find the data of a stream in the stores of a cluster.
type Summary struct {
	Path    string `json:"path,omitempty"`    // empty if it is too long to be listed
	Deleted bool   `json:"deleted,omitempty"` // only forks still read it
	Parts   string `json:"parts,omitempty"`   // how the names of the rooms with its parts begin; empty if it has none
}

// Summarize reads the value of StateItem in a room of the kind KindName. It reports false if the
// room is no stream.
func Summarize(room string, stored []byte) (Summary, bool) {
	var s state
	if IsPart(room) || json.Unmarshal(stored, &s) != nil {
		return Summary{}, false
	}
	summary := Summary{Path: s.Path, Deleted: s.Deleted}
	if s.Begin > 0 || len(s.Moving) > 0 {
		summary.Parts = "~~" + s.ID + "."
	}
	return summary, true
}

// IsPart reports whether a room of the kind KindName has old data of a stream.
func IsPart(room string) bool {
	return streamOfPart(room) != "" && room != signingRoom && !strings.HasPrefix(room, directoryPrefix)
}
