package httpfront

import (
	"bufio"
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"sync"
	"unicode/utf8"
)

// Storage is the stores of all nodes, for GET /usage and POST /purge of the admin address.
type Storage interface {
	// Usage calls yield once for each room and durable stream, until yield returns an error. The
	// rooms of a kind come one after the other, sorted by name.
	Usage(ctx context.Context, q UsageQuery, yield func(Usage) error) (UsageEnd, error)
	// Purge removes what was deleted from the files of all nodes.
	Purge(ctx context.Context) []NodeOutcome
}

// UsageQuery selects rooms and durable streams.
type UsageQuery struct {
	Kind   string // empty for all
	Prefix string // of the names of rooms, and of the paths of streams
}

// Usage is how much one replica of a room, or of a durable stream with all its parts, has stored.
type Usage struct {
	Kind     string `json:"kind"`
	Room     string `json:"room"`
	Path     string `json:"path,omitempty"` // of a durable stream
	Bytes    uint64 `json:"bytes"`          // without compression
	Messages uint64 `json:"messages"`
	Values   uint64 `json:"values"`
	Parts    int    `json:"parts,omitempty"`   // other rooms that have data of the stream
	Deleted  bool   `json:"deleted,omitempty"` // the stream is kept only for its forks
	Damaged  bool   `json:"damaged,omitempty"` // not all of it can be read
}

// UsageEnd is the last line of the answer to GET /usage.
type UsageEnd struct {
	End      bool          `json:"end"`
	Complete bool          `json:"complete"`         // so few nodes have failed that no room is missing
	Failed   []NodeOutcome `json:"failed,omitempty"` // nodes whose rooms were counted at other replicas
}

// NodeOutcome says whether a node has done what it was asked.
type NodeOutcome struct {
	Node  string `json:"node"`
	Error string `json:"error,omitempty"` // why not
}

// Refusals of GET /usage and POST /purge.
var (
	errNoStorage    = refusal{status: 404, code: "no_storage", message: "This server has no store to ask."}
	errAdminRunning = refusal{status: 503, code: "command_running", message: "The same command is running already. Try again when it has ended.", retryAfter: 10}
)

// maxPrefix is the length of the longest prefix, in bytes.
const maxPrefix = 1024

// withStorage passes one request at a time to handle, whose context ends when the admin server shuts
// down. These requests show all names or keep all disks busy, so they need the rights of a backup.
func (a *Admin) withStorage(stopping context.Context, handle func(context.Context, http.ResponseWriter, *http.Request)) http.HandlerFunc {
	s := a.server
	var running sync.Mutex
	return func(w http.ResponseWriter, r *http.Request) {
		err := s.auth.authorizeOperator(r, "This request")
		switch {
		case err != nil:
		case s.cfg.Storage == nil:
			err = errNoStorage
		case !running.TryLock():
			err = errAdminRunning
		}
		if err != nil {
			refuseAdmin(w, err)
			return
		}
		defer running.Unlock()
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		defer context.AfterFunc(stopping, cancel)()
		handle(ctx, w, r)
	}
}

// usage answers with a line of JSON for each room, and a last one that says whether that was all.
func (a *Admin) usage(ctx context.Context, w http.ResponseWriter, r *http.Request) {
	q := UsageQuery{Kind: r.URL.Query().Get("kind"), Prefix: r.URL.Query().Get("prefix")}
	if text := q.Kind + q.Prefix; len(text) > maxPrefix || !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
		refuseAdmin(w, errQuery.withMessage("The kind and the prefix must be text in UTF-8 without NUL, of at most 1,024 bytes together."))
		return
	}
	h := w.Header()
	h.Set("Content-Type", "application/x-ndjson")
	h.Set("Cache-Control", cacheNever)
	h.Set(headerNosniff, "nosniff")
	if r.Method == http.MethodHead {
		return
	}
	out := bufio.NewWriter(deadlineWriter{w, http.NewResponseController(w)})
	lines := json.NewEncoder(out)
	end, err := a.server.cfg.Storage.Usage(ctx, q, func(u Usage) error { return lines.Encode(u) })
	if end.End = true; err != nil || lines.Encode(end) != nil || out.Flush() != nil {
		panic(http.ErrAbortHandler) // so that the client sees that the list is not complete
	}
}

// purge answers when all nodes have purged their stores, or have failed to.
func (a *Admin) purge(ctx context.Context, w http.ResponseWriter, r *http.Request) {
	a.server.log.Info("purge started", "client", r.RemoteAddr)
	nodes, complete := a.server.cfg.Storage.Purge(ctx), true
	for _, n := range nodes {
		if n.Error != "" {
			complete = false
			a.server.log.Warn("a node was not purged", "peer", n.Node, "err", n.Error)
		}
	}
	a.server.log.Info("purge ended", "complete", complete)
	body, _ := json.Marshal(map[string]any{"complete": complete, "nodes": nodes}) // text can always be converted
	writeAdmin(w, http.StatusOK, body)
}
