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
	"github.com/parlor-sse/parlor/cmd/serve"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
	"github.com/parlor-sse/parlor/persistence/backup"
)

const backupAbout = `Copies all rooms that a server stores, with messages, stored values, alarms and
idempotency keys, as they are at one moment. The server keeps running. The copy
is written to a new file in DIR, to FILE, or with - to standard output. Existing
files are never overwritten. parlor restore makes a data directory from it.

To back up a cluster, list the admin addresses of its nodes. Each node gets a
file in DIR. Together they have all that was accepted before the command began;
use all of them with parlor restore.`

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
	rest, err := fs.Parse(args, 1, 1, p.stdout)
	if err != nil {
		return err
	}
	to, nodes := rest[0], strings.Split(*admin, ",")
	open := func(node string) (io.ReadCloser, error) {
		return askForBackup(ctx, strings.TrimSpace(node), *tokenFile, p)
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
	one := func(node string) (file string, err error) {
		from, err := open(node)
		if err != nil {
			return "", err
		}
		defer from.Close()
		if to == "-" {
			_, err = copyBackup(io.TeeReader(from, progress), p.stdout)
			return "", err
		}
		return saveBackup(io.TeeReader(from, progress), to)
	}
	files, errs := make([]string, len(nodes)), make([]error, len(nodes))
	var work sync.WaitGroup
	for i, node := range nodes {
		work.Go(func() { files[i], errs[i] = one(node) })
	}
	work.Wait()
	progress.done()
	for i, file := range files {
		if file != "" {
			_, errs[i] = fmt.Fprintln(p.stdout, file)
		} else if len(nodes) > 1 {
			errs[i] = fmt.Errorf("no backup of %s: %w", nodes[i], errs[i])
		}
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	fmt.Fprintf(p.stderr, "The backup is complete: %s, in %v.\n", byteCount(progress.bytes), time.Since(progress.begun).Round(time.Millisecond))
	return nil
}

// askForBackup requests a backup from a server.
func askForBackup(ctx context.Context, admin, tokenFile string, p process) (io.ReadCloser, error) {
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
	return resp.Body, nil
}

// saveBackup writes a backup to a new file, or to a new file in a directory. The file has a
// temporary name until it is complete.
func saveBackup(from io.Reader, to string) (path string, err error) {
	dir, name := filepath.Split(to)
	if info, err := os.Stat(to); err == nil && info.IsDir() {
		dir, name = to, ""
	} else if err == nil {
		return "", fmt.Errorf("%s exists already: choose another name", to)
	}
	f, err := os.CreateTemp(filepath.Clean(dir), "parlor-*.partial")
	if err != nil {
		return "", err
	}
	defer os.Remove(f.Name())
	h, err := copyBackup(from, f)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return "", err
	}
	if name == "" {
		name = "parlor-" + h.Node + "-" + h.Created.Format("20060102T150405Z") + ".tar"
	}
	path = filepath.Join(dir, name)
	if err := renameNew(f.Name(), path); err != nil {
		return "", err
	}
	return path, nil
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
func copyBackup(from io.Reader, to io.Writer) (backup.Header, error) {
	from = io.TeeReader(from, to)
	r, err := backup.NewReader(from)
	if err != nil {
		return backup.Header{}, err
	}
	for err == nil {
		_, _, err = r.Next()
	}
	if errors.Is(err, io.EOF) {
		_, err = io.Copy(io.Discard, from) // the end of the archive, after the last entry
	}
	return r.Header(), err
}
