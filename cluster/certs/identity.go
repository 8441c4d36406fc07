// Package certs is for Parlor's own use: it contains the TLS certificates with which the nodes of a
// cluster identify themselves.
//
// Each node has a key and a certificate. The certificate has exactly one DNS name, the name of the
// node, and is signed by an authority that all nodes trust. All connections between nodes use
// TLS 1.3, and both sides send their certificates. With the authority's key one can make new nodes;
// with a node's key one can act as this node.
//
// Changed files are read again, so that keys, certificates and authorities can be replaced without
// a restart. To replace the authority, keep the old and the new one in the file until all nodes have
// new certificates. Certificates are only checked when a connection is opened.
package certs

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parlor-sse/parlor/cluster/secretfile"
	"github.com/parlor-sse/parlor/cluster/textfile"
)

// checkInterval is the minimum time between two checks of the files during handshakes.
const checkInterval = time.Second

// Identity has a node's key and certificate, and the authorities that it trusts. It is safe for
// concurrent use.
type Identity struct {
	// Static after Load.
	node  string
	files files

	// Handshakes use this.
	current atomic.Pointer[material]

	mu      sync.Mutex
	checked time.Time // guarded by mu; when the files were last checked
	loaded  stamps    // guarded by mu; state of the files that current comes from
}

// Load reads a node's PEM files: its certificate with the intermediate ones, its key, and one or
// more authorities.
//
// It returns a *FileError, which wraps one of this package's errors, if the certificate has the
// name of another node, is expired, not valid yet, not signed by an authority, or not valid for
// servers and clients. It also does so if the key does not belong to the certificate, or if other
// users can read the key.
func Load(certFile, keyFile, caFile, node string) (*Identity, error) {
	id := &Identity{node: node, files: files{cert: certFile, key: keyFile, ca: caFile}}
	// Get the state before reading the files, to notice later changes.
	loaded, statErr := id.files.stat()
	m, err := id.files.load(node, time.Now())
	if err != nil {
		return nil, err
	}
	if statErr != nil {
		return nil, statErr
	}
	id.current.Store(m)
	id.loaded, id.checked = loaded, time.Now()
	return id, nil
}

// Name returns the node's name.
func (id *Identity) Name() string { return id.node }

// NotAfter returns when the current certificate or its authority expires. Then the node can't open
// connections any more.
func (id *Identity) NotAfter() time.Time { return id.current.Load().notAfter }

// Refresh reads the files again if one has changed. After an error, the previous certificates
// remain in use. Handshakes also refresh, at most once in checkInterval, but they ignore errors.
func (id *Identity) Refresh() error {
	id.mu.Lock()
	defer id.mu.Unlock()
	return id.refreshLocked()
}

func (id *Identity) refreshLocked() error {
	id.checked = time.Now()
	now, err := id.files.stat()
	if err != nil {
		return err
	}
	if now.equal(id.loaded) {
		return nil
	}
	m, err := id.files.load(id.node, time.Now())
	if err != nil {
		// Do not set loaded: the files are replaced one after the other, so the next try may
		// succeed.
		return err
	}
	id.current.Store(m)
	id.loaded = now
	return nil
}

// material returns what a handshake needs. Only one handshake at a time checks the files, and the
// others do not wait for it.
func (id *Identity) material() *material {
	if id.mu.TryLock() {
		if time.Since(id.checked) >= checkInterval {
			_ = id.refreshLocked()
		}
		id.mu.Unlock()
	}
	return id.current.Load()
}

var (
	// ErrEmpty reports a file without a certificate or key.
	ErrEmpty = errors.New("the file contains none")
	// ErrTooLarge reports a file that is too large for certificates or a key.
	ErrTooLarge = fmt.Errorf("the file is larger than %d bytes", maxFile)
	// ErrKeyMismatch reports a key that does not belong to the certificate.
	ErrKeyMismatch = errors.New("it does not belong to the certificate")
	// ErrName reports a certificate for another node, or for several nodes.
	ErrName = errors.New("wrong name")
	// ErrExpired reports a certificate that is no longer valid.
	ErrExpired = errors.New("expired")
	// ErrNotYet reports a certificate that is not valid yet. Perhaps a clock is wrong.
	ErrNotYet = errors.New("not valid yet")
	// ErrAuthority reports a certificate that no trusted authority has signed.
	ErrAuthority = errors.New("not signed by the cluster's authority")
	// ErrUsage reports a certificate that is not valid for both servers and clients.
	ErrUsage = errors.New("not valid for both servers and clients")
	// ErrNoPeer reports a connection on which the peer has sent no certificate.
	ErrNoPeer = errors.New("the peer has sent no certificate")
)

// Content is what a file of an identity contains.
type Content string

// The contents of the files.
const (
	Certificate Content = "certificate"
	Key         Content = "key"
	Authorities Content = "authorities"
)

// FileError says which file of an identity is wrong.
type FileError struct {
	File string // the path that Load received
	What Content
	Err  error
}

// Error returns a sentence without a full stop.
func (e *FileError) Error() string { return fmt.Sprintf("%s in %s: %v", e.What, e.File, e.Err) }

// Unwrap returns the problem of the file.
func (e *FileError) Unwrap() error { return e.Err }

// maxFile is the maximum size of a file with keys or certificates, in bytes. Even a bundle of many
// authorities is ten times smaller.
const maxFile = 1 << 20

// ReadSecret returns the content of a file with a secret. It returns secretfile.ErrExposed if other
// users can access the file.
func ReadSecret(file string) ([]byte, error) { return read(file, secretfile.Closed) }

// readKey returns the private key in a file, as standard PEM. It only checks the file's mode if the
// file really contains a key.
func readKey(file string) ([]byte, error) {
	var info fs.FileInfo
	content, err := read(file, func(i fs.FileInfo) error {
		info = i
		return nil
	})
	if err != nil {
		return nil, err
	}
	content = textfile.PEM(content)
	if !bytes.Contains(content, []byte("PRIVATE KEY-----")) {
		return nil, ErrEmpty
	}
	return content, secretfile.Closed(info)
}

func read(file string, check func(fs.FileInfo) error) ([]byte, error) {
	content, err := secretfile.Read(file, maxFile, check)
	if errors.Is(err, secretfile.ErrTooLarge) {
		return nil, ErrTooLarge
	}
	return content, err
}

// files has the paths of an identity's files.
type files struct{ cert, key, ca string }

// stamps has the state of the files, in the order certificate, key, authorities.
type stamps [3]os.FileInfo

// stat gets the state of the files without reading them.
func (f files) stat() (stamps, error) {
	var s stamps
	for i, name := range [...]string{f.cert, f.key, f.ca} {
		info, err := os.Stat(name)
		if err != nil {
			return s, err
		}
		s[i] = info
	}
	return s, nil
}

// equal reports whether no file has changed.
func (s stamps) equal(t stamps) bool {
	for i := range s {
		if !s[i].ModTime().Equal(t[i].ModTime()) || s[i].Size() != t[i].Size() ||
			s[i].Mode() != t[i].Mode() || !os.SameFile(s[i], t[i]) {
			return false
		}
	}
	return true
}
