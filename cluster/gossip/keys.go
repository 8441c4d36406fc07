package gossip

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/memberlist"

	"github.com/parlor-sse/parlor/cluster/secretfile"
	"github.com/parlor-sse/parlor/cluster/textfile"
)

// keyring wraps memberlist's keyring. It makes one change at a time, and avoids an operation of
// memberlist that is not safe while other goroutines read the keys.
type keyring struct {
	ring *memberlist.Keyring // static after construction

	mu sync.Mutex // locked during a change
}

// newKeyring returns a keyring with valid keys. The first one encrypts.
func newKeyring(keys [][]byte) *keyring {
	k := &keyring{ring: &memberlist.Keyring{}}
	for _, key := range keys {
		_ = k.ring.AddKey(bytes.Clone(key)) // fails only for a wrong length
	}
	return k
}

// SetKeys replaces all keys. The first one encrypts, and all decrypt. This node can't reach peers
// that have none of these keys. After ErrKey, nothing has changed.
func (g *Gossip) SetKeys(keys [][]byte) error {
	if g.closed.Load() {
		return ErrClosed
	}
	return g.keys.replace(keys)
}

// replace replaces the keys.
func (k *keyring) replace(next [][]byte) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.ring.GetKeys()) == 0 {
		return fmt.Errorf("gossip is not encrypted: %w", ErrKey)
	}
	if len(next) == 0 {
		return fmt.Errorf("no keys: %w", ErrKey)
	}
	var unique [][]byte
	for _, key := range next {
		if memberlist.ValidateKey(key) != nil {
			return fmt.Errorf("%d bytes, not 16, 24 or 32: %w", len(key), ErrKey)
		}
		if !contains(unique, key) {
			unique = append(unique, bytes.Clone(key))
		}
	}
	if len(unique) > MaxKeys {
		return fmt.Errorf("%d keys, more than %d: %w", len(unique), MaxKeys, ErrKey)
	}
	for _, key := range unique {
		if err := k.ring.AddKey(key); err != nil {
			return err
		}
	}
	if err := k.ring.UseKey(unique[0]); err != nil {
		return err
	}
	for _, key := range slices.Clone(k.ring.GetKeys()) {
		if !contains(unique, key) {
			if err := k.remove(key); err != nil {
				return err
			}
		}
	}
	return nil
}

// remove removes a key that is not the first. Memberlist would move the later keys within an array
// that other goroutines are reading, so this first makes the key the last one. For a moment another
// key encrypts, and a packet may be lost. In a usual rotation, the removed key is already the last
// one.
func (k *keyring) remove(key []byte) error {
	keys := slices.Clone(k.ring.GetKeys())
	if !bytes.Equal(keys[len(keys)-1], key) {
		for _, other := range slices.Backward(keys) {
			if !bytes.Equal(other, key) {
				if err := k.ring.UseKey(other); err != nil {
					return err
				}
			}
		}
	}
	return k.ring.RemoveKey(key)
}

func contains(keys [][]byte, key []byte) bool {
	return slices.ContainsFunc(keys, func(k []byte) bool { return bytes.Equal(k, key) })
}

// maxKeyFile is the maximum size of a key file, in bytes.
const maxKeyFile = 64 << 10

// NewKey returns a random key of 32 bytes.
func NewKey() []byte {
	key := make([]byte, 32)
	rand.Read(key) // never fails
	return key
}

// ReadKeys reads a file with one key of 16, 24 or 32 bytes in each line, in hexadecimal or base64.
// The first key encrypts. Empty lines and lines that start with # are ignored. A byte order mark,
// UTF-16, and spaces and quotes around a key are allowed.
//
// The file must not be accessible for other users; see secretfile.Closed. Errors wrap ErrKeyFile
// and never contain a key.
func ReadKeys(file string) ([][]byte, error) {
	text, err := secretfile.Read(file, maxKeyFile, secretfile.Closed)
	switch {
	case errors.Is(err, secretfile.ErrExposed):
		return nil, fmt.Errorf("read gossip keys: %s: %w: %w", file, ErrKeyFile, err)
	case errors.Is(err, secretfile.ErrTooLarge):
		return nil, fmt.Errorf("read gossip keys: %s is larger than %d bytes: %w", file, maxKeyFile, ErrKeyFile)
	case err != nil:
		return nil, fmt.Errorf("read gossip keys: %w", err)
	}
	keys, err := parseKeys(text)
	if err != nil {
		return nil, fmt.Errorf("read gossip keys: %s: %w", file, err)
	}
	return keys, nil
}

func parseKeys(content []byte) ([][]byte, error) {
	text, err := textfile.Decode(content)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrKeyFile, err)
	}
	var keys [][]byte
	number := 0
	for line := range bytes.Lines(text) {
		number++
		line = bytes.Trim(line, " \t\r\n\"'")
		if len(line) == 0 || line[0] == '#' {
			continue
		}
		key, ok := parseKey(string(line))
		switch {
		case !ok:
			return nil, fmt.Errorf("line %d is neither hexadecimal nor base64: %w", number, ErrKeyFile)
		case memberlist.ValidateKey(key) != nil:
			return nil, fmt.Errorf("line %d is a key of %d bytes, not 16, 24 or 32: %w", number, len(key), ErrKeyFile)
		}
		if !contains(keys, key) {
			keys = append(keys, key)
		}
	}
	switch {
	case len(keys) == 0:
		return nil, fmt.Errorf("the file has no keys: %w", ErrKeyFile)
	case len(keys) > MaxKeys:
		return nil, fmt.Errorf("the file has %d keys, more than %d: %w", len(keys), MaxKeys, ErrKeyFile)
	}
	return keys, nil
}

// parseKey decodes hexadecimal or base64. It is practically impossible that the base64 of a random
// key has only hexadecimal digits.
func parseKey(line string) ([]byte, bool) {
	if key, err := hex.DecodeString(line); err == nil {
		return key, true
	}
	for _, encoding := range []*base64.Encoding{base64.StdEncoding, base64.RawStdEncoding, base64.URLEncoding, base64.RawURLEncoding} {
		if key, err := encoding.DecodeString(line); err == nil {
			return key, true
		}
	}
	return nil, false
}
