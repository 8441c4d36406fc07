package httpfront

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"
)

// backupWriteTimeout is how long one write of a backup may take.
const backupWriteTimeout = time.Minute

// Refusals of a backup.
var (
	errNoBackup      = refusal{status: 404, code: "no_backup", message: "This server has nothing to back up."}
	errBackupRunning = refusal{status: 503, code: "backup_running", message: "Another backup is running. Try again when it has ended.", retryAfter: 60}
	errStaleNode     = refusal{status: 503, code: "stale_node"}
	errBackupSpan    = refusal{status: 400, code: "invalid_header", message: "The header " + HeaderBackupSpan + " is a duration such as 90m."}
)

// RefuseBackup returns the error with which Config.Backup refuses a backup before it has written anything,
// because the node may lack data. The sentence says why.
func RefuseBackup(why string) error { return errStaleNode.withMessage(why) }

// HeaderBackupSpan says in a request for a backup how much earlier the backups of the cluster's other nodes
// may have begun. Without it, that is DefaultBackupSpan.
const (
	HeaderBackupSpan  = "Parlor-Backup-Span"
	DefaultBackupSpan = time.Hour
)

type backupSpanKey struct{}

// BackupSpan returns the value of HeaderBackupSpan for the context that Config.Backup gets.
func BackupSpan(ctx context.Context) time.Duration {
	span, _ := ctx.Value(backupSpanKey{}).(time.Duration)
	return span
}

// backup answers with a backup of all rooms, written by Config.Backup, until the admin server
// shuts down. It is the only answer here that contains messages. So if the server verifies tokens,
// the client needs one that grants everything.
func (a *Admin) backup(stopping context.Context) http.HandlerFunc {
	s := a.server
	var running sync.Mutex
	return func(w http.ResponseWriter, r *http.Request) {
		if err := s.auth.authorizeOperator(r, "A backup"); err != nil {
			refuseAdmin(w, err)
			return
		}
		if s.cfg.Backup == nil {
			refuseAdmin(w, errNoBackup)
			return
		}
		span, err := time.ParseDuration(cmp.Or(r.Header.Get(HeaderBackupSpan), DefaultBackupSpan.String()))
		if err != nil || span < 0 {
			refuseAdmin(w, errBackupSpan)
			return
		}
		if !running.TryLock() {
			refuseAdmin(w, errBackupRunning)
			return
		}
		defer running.Unlock()
		h := w.Header()
		h.Set("Content-Type", "application/x-tar")
		h.Set("Cache-Control", cacheNever)
		h.Set(headerNosniff, "nosniff")
		if r.Method == http.MethodHead {
			return
		}
		ctx, cancel := context.WithCancel(context.WithValue(r.Context(), backupSpanKey{}, span))
		defer cancel()
		defer context.AfterFunc(stopping, cancel)()
		s.log.Info("backup started", "client", r.RemoteAddr)
		err = s.cfg.Backup(ctx, deadlineWriter{w, http.NewResponseController(w)})
		if no, ok := errors.AsType[refusal](err); ok {
			s.log.Warn("backup refused", "client", r.RemoteAddr, "why", no.message)
			refuseAdmin(w, no)
		} else if err != nil {
			s.log.Warn("backup failed", "client", r.RemoteAddr, "err", err)
			panic(http.ErrAbortHandler) // so that the client sees that the backup is not complete
		}
	}
}

// deadlineWriter gives each write its own deadline, and sends it at once: the next one may take a while.
type deadlineWriter struct {
	io.Writer
	control *http.ResponseController
}

func (w deadlineWriter) Write(b []byte) (int, error) {
	if err := w.control.SetWriteDeadline(time.Now().Add(backupWriteTimeout)); err != nil {
		return 0, err
	}
	n, err := w.Writer.Write(b)
	return n, cmp.Or(err, w.control.Flush())
}
