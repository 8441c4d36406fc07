package history

// The entries in this file come from the auditor. It does one thing at a time with each room and each
// durable stream, so the checker knows exactly what each reading has to contain. No room of a run has
// the name of one of its durable streams.

// Write is an acknowledged message or append of the auditor.
type Write struct {
	Name    string `json:"name"`
	Durable bool   `json:"durable,omitempty"` // Name is a durable stream, and not a room
	Time    int64  `json:"t"`                 // when it was acknowledged
	Mark    string `json:"mark"`              // a text that occurs in its data and nowhere else
	ID      string `json:"id,omitempty"`      // the id of the message, or the offset after the append; empty if unknown
	SHA     string `json:"sha"`
}

// Deletion says that a room or a durable stream was deleted.
type Deletion struct {
	Name string `json:"name"`
	Time int64  `json:"t"` // when it was acknowledged
	// Untold are the nodes at which a listener of the room did not learn of the deletion.
	Untold []string `json:"untold,omitempty"`
}

// Reading is everything that the auditor got of a room or a durable stream.
type Reading struct {
	Name    string `json:"name"`
	Durable bool   `json:"durable,omitempty"`
	Node    string `json:"node"`           // that gave the last answer
	Time    int64  `json:"t"`              // when it ended
	From    string `json:"from,omitempty"` // the id or offset that the auditor sent; empty for the beginning
	// Items are the messages of a room, or the lines of a durable stream, which have no ID. The last
	// line may be incomplete.
	Items  []Stored `json:"items,omitempty"`
	Closed bool     `json:"closed,omitempty"`
	// Told is the event or the refusal with which the node said that it can't go on where it was asked to.
	Told string `json:"told,omitempty"`
}

// Backup says that all nodes were backed up, at the same time or one after the other.
type Backup struct {
	Call   int64 `json:"call"` // before the first node was asked
	Return int64 `json:"ret"`
}

// Search is the result of a search for the marks of all writes.
type Search struct {
	Place string   `json:"place"` // for people, such as "the backup of n1"
	Time  int64    `json:"t"`     // when the place was made, or when the search began
	Marks []string `json:"marks,omitempty"`
}
