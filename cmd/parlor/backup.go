package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/actors/client"
	"github.com/parlor-sse/parlor/cmd/internal/backups"
	"github.com/parlor-sse/parlor/cmd/serve"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
	"github.com/parlor-sse/parlor/httpfront"
	"github.com/parlor-sse/parlor/persistence/backup"
)

const backupAbout = `Copies all rooms that a server stores, with messages, stored values, alarms and
idempotency keys, as they are at one moment. The server keeps running. The copy
is written to a new file in DIR, to FILE, or with - to standard output. Existing
files are never overwritten. parlor restore makes a data directory from it.

To back up a cluster, list the admin addresses of its nodes. Each node gets a
file in DIR. Or run the command on each node, within the time of --span. The
files together have all that was accepted before the first one was begun; use
all of them with parlor restore. A node that is empty or may be behind refuses.

Of a damaged store, the command copies the sound rooms, names the others, and
exits with 1.`

const backupExamples = `parlor backup /var/backups/parlor
parlor backup - | ssh backups 'cat > parlor.tar'
parlor backup --admin http://n1:8081,http://n2:8081,http://n3:8081 backups
parlor backup --data /var/lib/parlor stopped.tar`

const defaultAdmin = "http://127.0.0.1:8081"

func runBackup(ctx context.Context, args []string, p process) error {
	fs := cli.NewFlagSet("parlor backup", "[FLAGS] DIR|FILE|-", backupAbout)
	fs.Examples = backupExamples
	admin := fs.String("admin", defaultAdmin, "`URLS`: admin address of the server, or those of several nodes with commas between them")
	tokenFile := fs.String("token-file", "", "`FILE`: file with a token that may subscribe and publish to all rooms of all kinds, if the server needs tokens (default: "+
		serve.TokenVariable+" if that is set, else none)")
	data := fs.String("data", "", "`DIR`: copy this data directory of a stopped server, instead of asking a running one (default: none)")
	span := fs.Duration("span", 0, "`DURATION`: how much earlier the backups of the cluster's other nodes may have begun (default: 1h, and 1m if --admin names several)")
	rest, err := fs.Parse(args, 1, 1, p.stdout)
	if err != nil {
		return err
	}
	to, nodes := rest[0], strings.Split(*admin, ",")
	switch {
	case *span < 0:
		return cli.Usagef("--span must not be negative")
	case *span == 0 && len(nodes) > 1:
		*span = time.Minute
	}
	open := func(node string) (io.ReadCloser, error) {
		return askForBackup(ctx, strings.TrimSpace(node), *tokenFile, *span, p)
	}
	if *data != "" {
		nodes, open = []string{*data}, func(dir string) (io.ReadCloser, error) { return openStopped(ctx, dir, p) }
	}
	if info, err := os.Stat(to); len(nodes) > 1 && (to == "-" || err != nil || !info.IsDir()) {
		return cli.Usagef("%s is not a directory: the backups of several nodes need one that exists", to)
	}
	if to == "-" && isTerminal(p.stdout) {
		return cli.Usagef("standard output is a terminal: write a file or a directory instead of -")
	}
	return backUp(nodes, open, to, p)
}

// backUp copies a backup of each node, and prints the names of the files. It asks all nodes at once, so
// that rooms have no time to move between them. If a node fails, the backups of the others are kept.
func backUp(nodes []string, open func(node string) (io.ReadCloser, error), to string, p process) error {
	progress := newProgress(p.stderr)
	one := func(node string) (c copied, err error) {
		from, err := open(node)
		if err != nil {
			return c, err
		}
		defer from.Close()
		if to == "-" {
			return copyBackup(io.TeeReader(from, progress), p.stdout)
		}
		return saveBackup(io.TeeReader(from, progress), to)
	}
	copies, errs := make([]copied, len(nodes)), make([]error, len(nodes))
	var work sync.WaitGroup
	for i, node := range nodes {
		work.Go(func() { copies[i], errs[i] = one(node) })
	}
	work.Wait()
	progress.done()
	for i, c := range copies {
		if errs[i] != nil && len(nodes) > 1 {
			errs[i] = fmt.Errorf("no backup of %s: %w", nodes[i], errs[i])
		} else if errs[i] == nil {
			errs[i] = c.report(p)
		}
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return reportCoverage(copies, fmt.Sprintf("%s, in %v", byteCount(progress.bytes), time.Since(progress.begun).Round(time.Millisecond)), p)
}

// copied is a backup that was copied to its end.
type copied struct {
	backup.Header
	lacks backup.Damage
	path  string // empty for standard output
}

// report prints the name of the file and what the backup lacks. It returns an error if that is anything.
func (c copied) report(p process) error {
	if c.path != "" {
		if _, err := fmt.Fprintln(p.stdout, c.path); err != nil {
			return err
		}
	}
	printDamage(p.stderr, c.lacks)
	switch node := printable(c.Node); {
	case len(c.lacks.Rooms) > 0 || c.lacks.Unknown:
		return fmt.Errorf("the store of %s is damaged: its backup has the sound rooms, and lacks what is listed above; keep your earlier backups", node)
	case !c.lacks.IsZero():
		return fmt.Errorf("the backup of %s lacks what is listed above", node)
	case c.Cluster != nil && c.Cluster.Copying:
		return fmt.Errorf("%s was still copying rooms from the other nodes, so its backup may lack many of them", node)
	}
	return nil
}

// reportCoverage says whether the backups are all that a restore needs.
func reportCoverage(copies []copied, figures string, p process) error {
	headers := make([]backup.Header, len(copies))
	for i, c := range copies {
		if headers[i] = c.Header; i > 0 && !sameCluster(c.Header, headers[0]) { // unrelated servers
			return errors.Join(reportCoverage(copies[:1], figures, p), reportCoverage(copies[1:], figures, p))
		}
	}
	c := backups.Cover(headers)
	missing := printable(strings.Join(c.Missing, ", "))
	switch {
	case c.Lacking && (len(copies) > 1 || len(headers[0].Cluster.Awaited) > 0):
		return fmt.Errorf("the backup is not complete: some rooms are only on %s", missing)
	case c.Lacking:
		fmt.Fprintf(p.stderr, "This node's part of the backup is written: %s. A restore also needs the backups of %s.\n", figures, missing)
	case !c.Newest:
		fmt.Fprintf(p.stderr, "The backup has all rooms: %s. Their newest changes may be only on %s.\n", figures, missing)
	default:
		fmt.Fprintf(p.stderr, "The backup is complete: %s.\n", figures)
	}
	return nil
}

func sameCluster(a, b backup.Header) bool {
	return a.Cluster != nil && b.Cluster != nil && a.Cluster.ID == b.Cluster.ID
}

// askForBackup requests a backup from a server.
func askForBackup(ctx context.Context, admin, tokenFile string, span time.Duration, p process) (io.ReadCloser, error) {
	c, err := newClient(admin)
	if err != nil {
		return nil, cli.Usagef("--admin: %v", err)
	}
	if err := useTokenFile(c, tokenFile, p); err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "/backup", nil)
	if err != nil {
		return nil, err
	}
	if span > 0 {
		req.Header.Set(httpfront.HeaderBackupSpan, span.String())
	}
	resp, err := c.Do(req)
	var refused *client.Error
	switch {
	case errors.As(err, &refused) && refused.Status == http.StatusNotFound:
		return nil, fmt.Errorf("%s has no backups: --admin must be the admin address of a server that is as new as this program", address(c))
	case errors.As(err, &refused):
		return nil, plainError(c, err)
	case err != nil:
		return nil, fmt.Errorf("%w; --admin must be the admin address of the server", plainError(c, err))
	}
	return sentBackup{resp.Body}, nil
}

// sentBackup is the body of a server's answer.
type sentBackup struct{ io.ReadCloser }

// Read implements io.Reader.
func (b sentBackup) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = errors.New("the server broke off, and its log says why")
	}
	return n, err
}

// saveBackup writes a backup to a new file, or to a new file in a directory. The file has a
// temporary name until it is complete.
func saveBackup(from io.Reader, to string) (c copied, err error) {
	dir, name := filepath.Split(to)
	if info, err := os.Stat(to); err == nil && info.IsDir() {
		dir, name = to, ""
	} else if err == nil {
		return c, fmt.Errorf("%s exists already: choose another name", to)
	}
	f, err := os.CreateTemp(filepath.Clean(dir), "parlor-*.partial")
	if err != nil {
		return c, err
	}
	defer os.Remove(f.Name())
	c, err = copyBackup(from, f)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return c, err
	}
	if name == "" {
		name = "parlor-" + c.Node + "-" + c.Created.Format("20060102T150405Z") + ".tar"
	}
	c.path = filepath.Join(dir, name)
	return c, renameNew(f.Name(), c.path)
}

// renameNew renames a file, unless the new name exists.
func renameNew(from, to string) error {
	err := os.Link(from, to) // unlike os.Rename, it never replaces a file
	if err == nil || errors.Is(err, fs.ErrExist) {
		return err
	}
	// Some file systems have no links.
	if _, err := os.Lstat(to); err == nil {
		return fmt.Errorf("%s: %w", to, fs.ErrExist)
	}
	return os.Rename(from, to)
}

// copyBackup copies a backup and checks it.
func copyBackup(from io.Reader, to io.Writer) (copied, error) {
	from = io.TeeReader(from, to)
	r, err := backup.NewReader(from)
	if err != nil {
		return copied{}, err
	}
	for err == nil {
		_, _, err = r.Next()
	}
	if errors.Is(err, io.EOF) {
		_, err = io.Copy(io.Discard, from) // the end of the archive, after the last entry
	}
	return copied{Header: r.Header(), lacks: r.Damage()}, err
}
