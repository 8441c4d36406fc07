package main

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/cluster/certs"
	"github.com/parlor-sse/parlor/cluster/gossip"
	"github.com/parlor-sse/parlor/cmd/serve"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
)

const certAbout = `Makes the files with which the nodes of a cluster authenticate each other, all
in one directory: an authority (ca.pem, ca-key.pem), a certificate and a key for
each NODE (NODE.pem, NODE-key.pem), and the key that encrypts gossip
(gossip.key). If the authority and the gossip key exist, they are used again, so
that you can add nodes later.

Copy ca.pem, gossip.key and its own two files to each node. Everybody who has
ca-key.pem can make certificates for new nodes, so do not copy it to any node. A
running node loads a new certificate by itself.`

const (
	day = 24 * time.Hour
	// maxCertDays is also how long an authority is valid, in days.
	maxCertDays = 3650
	// maxCertNodes is the maximum number of nodes for one command.
	maxCertNodes = 1000
)

// certWriter writes the files to a directory, and prints a line for each.
type certWriter struct {
	dir   string
	days  int
	force bool
	nodes []string
	now   time.Time
	out   io.Writer
}

func runCert(_ context.Context, args []string, p process) error {
	fs := cli.NewFlagSet("parlor cert", "[FLAGS] NODE...", certAbout)
	fs.Examples = "parlor cert n1 n2 n3\nparlor cert --out /etc/parlor/certs --days 90 n4"
	w := &certWriter{now: time.Now(), out: p.stdout}
	fs.StringVar(&w.dir, "out", "parlor-certs", "`DIR`: directory for the files; it is created if necessary")
	fs.IntVar(&w.days, "days", 365, "`N`: number of days for which the nodes' certificates are valid, 1 to 3650, but not longer than the authority, which is valid for 3650 days")
	fs.BoolVar(&w.force, "force", false, "replace existing certificates and keys of these nodes")
	var err error
	if w.nodes, err = fs.Parse(args, 1, maxCertNodes, p.stdout); err != nil {
		return err
	}
	if w.dir == "" {
		return cli.Usagef("--out must not be empty")
	}
	if w.days < 1 || w.days > maxCertDays {
		return cli.Usagef("--days: %d is not a whole number from 1 to %d", w.days, maxCertDays)
	}
	if err := checkCertNodes(w.nodes); err != nil {
		return err
	}
	if err := w.write(); err != nil {
		return err
	}
	w.printAdvice()
	return nil
}

// checkCertNodes refuses invalid names, and names whose files would conflict with other files.
func checkCertNodes(nodes []string) error {
	seen := make(map[string]bool)
	for _, n := range nodes {
		if err := serve.CheckNode(n); err != nil {
			return cli.Usagef("NODE: %v", err)
		}
		// Some file systems do not distinguish upper and lower case.
		folded := strings.ToLower(n)
		if folded == "ca" || strings.HasSuffix(folded, "-key") {
			return cli.Usagef("NODE: the files of %q would have the names of other files: choose another name", n)
		}
		if seen[folded] {
			return cli.Usagef("NODE: %q is there twice", n)
		}
		seen[folded] = true
	}
	return nil
}

// printAdvice explains what to do with the files.
func (w *certWriter) printAdvice() {
	node := w.nodes[0]
	in := func(name string) string { return shellWord(filepath.Join(w.dir, name)) }
	fmt.Fprintf(w.out, "\nCopy ca.pem, gossip.key and its own two files to each node, and ca-key.pem to none.\n"+
		"Start the first node like this, with its own HOST in --cluster and the others in --join:\n\n"+
		"  parlor serve --node %s --cluster HOST:7946 --join HOST:7946,... --expect %d \\\n"+
		"    --cluster-cert %s --cluster-key %s \\\n    --cluster-ca %s --gossip-key-file %s\n",
		node, len(w.nodes), in(node+".pem"), in(node+"-key.pem"), in("ca.pem"), in("gossip.key"))
}

// shellWord quotes a text if a shell would not read it as one word.
func shellWord(text string) string {
	if regexp.MustCompile(`^[\w./-]*$`).MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// Modes of new files. The umask may restrict them further.
const (
	secretMode = 0o600
	publicMode = 0o644
)

func (w *certWriter) path(name string) string { return filepath.Join(w.dir, name) }

// write writes all missing files. Unless w.force is set, it first checks that the nodes have no
// files yet.
func (w *certWriter) write() error {
	if !w.force {
		for _, n := range w.nodes {
			for _, file := range []string{w.path(n + ".pem"), w.path(n + "-key.pem")} {
				if found, err := exists(file); err != nil {
					return err
				} else if found {
					return cli.Usagef("NODE: %s exists already; use --force to replace the certificate and key of %s", file, n)
				}
			}
		}
	}
	if err := os.MkdirAll(w.dir, 0o700); err != nil {
		return err
	}
	authority, err := w.authority()
	if err != nil {
		return err
	}
	if err := w.gossipKey(); err != nil {
		return err
	}
	for _, n := range w.nodes {
		if err := w.node(authority, n); err != nil {
			return err
		}
	}
	return nil
}

// authority reads the authority in the directory, or makes a new one.
func (w *certWriter) authority() (*certs.Authority, error) {
	certFile, keyFile := w.path("ca.pem"), w.path("ca-key.pem")
	hasCert, certErr := exists(certFile)
	hasKey, keyErr := exists(keyFile)
	switch {
	case certErr != nil || keyErr != nil:
		return nil, errors.Join(certErr, keyErr)
	case hasCert && hasKey:
		return readAuthority(certFile, keyFile)
	case hasCert:
		return nil, cli.Usagef("out: %s exists, but its key %s does not, so it can't sign; restore the key, or use another directory for a new authority", certFile, keyFile)
	case hasKey:
		return nil, cli.Usagef("out: %s exists, but its certificate %s does not; restore the certificate, or use another directory for a new authority", keyFile, certFile)
	}
	a, err := certs.NewAuthority(w.now, maxCertDays*day)
	if err != nil {
		return nil, err
	}
	certPEM, keyPEM, err := a.PEM()
	if err != nil {
		return nil, err
	}
	if err := writeNew(keyFile, keyPEM, secretMode); err != nil {
		return nil, err
	}
	if err := writeNew(certFile, certPEM, publicMode); err != nil {
		return nil, err
	}
	w.report("%s and %s, an authority, valid until %s", certFile, keyFile, date(a.NotAfter()))
	return a, nil
}

func readAuthority(certFile, keyFile string) (*certs.Authority, error) {
	certPEM, err := os.ReadFile(certFile)
	if err != nil {
		return nil, err
	}
	keyPEM, err := certs.ReadSecret(keyFile)
	if err != nil {
		return nil, fmt.Errorf("key in %s: %w", keyFile, err)
	}
	a, err := certs.ParseAuthority(certPEM, keyPEM)
	if err != nil {
		return nil, fmt.Errorf("authority in %s and %s: %w", certFile, keyFile, err)
	}
	return a, nil
}

// gossipKey makes the key that encrypts gossip, or checks the existing one.
func (w *certWriter) gossipKey() error {
	file := w.path("gossip.key")
	if found, err := exists(file); err != nil {
		return err
	} else if found {
		_, err := gossip.ReadKeys(file)
		return err
	}
	line := base64.StdEncoding.EncodeToString(gossip.NewKey()) + "\n"
	if err := writeNew(file, []byte(line), secretMode); err != nil {
		return err
	}
	w.report("%s, the key that encrypts gossip", file)
	return nil
}

// node makes a node's certificate and key.
func (w *certWriter) node(a *certs.Authority, node string) error {
	validity, put := time.Duration(w.days)*day, writeNew
	if w.force {
		put = replace
	}
	certPEM, keyPEM, err := a.Issue(node, w.now, validity)
	if err != nil {
		return err
	}
	certFile, keyFile := w.path(node+".pem"), w.path(node+"-key.pem")
	if err := put(keyFile, keyPEM, secretMode); err != nil {
		return err
	}
	if err := put(certFile, certPEM, publicMode); err != nil {
		return err
	}
	until := w.now.Add(validity)
	if a.NotAfter().Before(until) {
		until = a.NotAfter()
	}
	w.report("%s and %s, valid until %s", certFile, keyFile, date(until))
	return nil
}

func (w *certWriter) report(format string, args ...any) {
	fmt.Fprintf(w.out, "made "+format+"\n", args...)
}

func date(t time.Time) string { return t.UTC().Format(time.DateOnly) }

func exists(file string) (bool, error) {
	_, err := os.Lstat(file)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// writeNew writes a file that must not exist yet.
func writeNew(file string, content []byte, mode os.FileMode) error {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(file))
	}
	return nil
}

// replace writes a file, or replaces it. A server that reads the file at the same time gets either
// the old or the new content.
func replace(file string, content []byte, mode os.FileMode) error {
	fresh := file + ".new"
	if err := os.Remove(fresh); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := writeNew(fresh, content, mode); err != nil {
		return err
	}
	return os.Rename(fresh, file)
}
