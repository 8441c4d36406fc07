package httpfront

import (
	"context"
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
)

// backup answers with a backup of all rooms, written by Config.Backup, until the admin server
// shuts down. It is the only answer here that contains messages. So if the server verifies tokens,
// the client needs one that grants everything.
func (a *Admin) backup(stopping context.Context) http.HandlerFunc {
	s := a.server
	var running sync.Mutex
	return func(w http.ResponseWriter, r *http.Request) {
		if err := s.auth.authorizeBackup(r); err != nil {
			refuseAdmin(w, err)
			return
		}
		if s.cfg.Backup == nil {
			refuseAdmin(w, errNoBackup)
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
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		defer context.AfterFunc(stopping, cancel)()
		s.log.Info("backup started", "client", r.RemoteAddr)
		if err := s.cfg.Backup(ctx, deadlineWriter{w, http.NewResponseController(w)}); err != nil {
			s.log.Warn("backup failed", "client", r.RemoteAddr, "err", err)
			panic(http.ErrAbortHandler) // so that the client sees that the backup is not complete
		}
	}
}

// deadlineWriter gives each write its own deadline.
type deadlineWriter struct {
	io.Writer
	control *http.ResponseController
}

func (w deadlineWriter) Write(b []byte) (int, error) {
	if err := w.control.SetWriteDeadline(time.Now().Add(backupWriteTimeout)); err != nil {
		return 0, err
	}
	return w.Writer.Write(b)
}
