package room

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

// dedupKind says what identifies a request. A room remembers the requests that it has done, so that
// none is done twice. For each kind there is a separate list, with its own slots.
type dedupKind uint8

const (
	byRetry  dedupKind = iota // a random name, with which a node can repeat its request; or none
	byKey                     // its Idempotency-Key
	bySource                  // its offset in a source, such as a partition; one entry for each source
)

// How much is remembered. Of Idempotency-Keys, these are the newest minKeys at any age, and all
// that are younger than keyAge, up to maxKeys.
const (
	keyAge     = 5 * time.Minute
	minKeys    = 1000
	maxKeys    = 1 << 16
	maxRetries = 4096
	maxSources = 1024

	firstRetry  = maxKeys // slots
	firstSource = firstRetry + maxRetries

	maxKeyAnswers = 32 << 20 // bytes of answers
)

// This does not compile if a room could remember more than its replicas accept.
const _ = uint(replication.MaxKeys - firstSource - maxSources)

// dedupKindOf returns the kind of an entry that has a slot.
func dedupKindOf(e *persistence.KeyEntry) dedupKind {
	switch {
	case e.Slot >= firstSource:
		return bySource
	case e.Slot >= firstRetry:
		return byRetry
	}
	return byKey
}

// keys are the requests that a room remembers.
type keys struct {
	byHash    map[[16]byte]*persistence.KeyEntry
	lists     [3][]*persistence.KeyEntry // by kind, each sorted by age
	nextRetry uint32                     // slot, from firstRetry
	answers   int                        // bytes of the answers that are remembered
}

func newKeys(entries []persistence.KeyEntry) *keys {
	k := &keys{byHash: make(map[[16]byte]*persistence.KeyEntry, len(entries))}
	for i := range entries {
		list := &k.lists[dedupKindOf(&entries[i])]
		*list = append(*list, &entries[i])
	}
	for _, list := range k.lists {
		slices.SortFunc(list, func(a, b *persistence.KeyEntry) int { return cmp.Compare(a.Turn, b.Turn) })
		for _, e := range list {
			k.byHash[e.Hash] = e
			k.answers += len(e.Answer)
		}
	}
	if n := len(k.lists[byRetry]); n > 0 {
		k.nextRetry = (k.lists[byRetry][n-1].Slot - firstRetry + 1) % maxRetries
	}
	return k
}

// exhausted reports whether there is no space for another key, because there are too many keys or
// too many bytes of answers. The keys of requests in progress count, too: underWay is their number.
func (k *keys) exhausted(underWay int, now int64) bool {
	list := k.lists[byKey]
	if len(list)+underWay < minKeys || len(list) > 0 && list[0].Time+keyAge.Milliseconds() < now {
		return false
	}
	return len(list)+underWay >= maxKeys || k.answers > maxKeyAnswers
}

// find returns what is remembered under a hash, or nil.
func (k *keys) find(hash [16]byte) *persistence.KeyEntry { return k.byHash[hash] }

// assignSlot gives an entry a slot: a new one, or that of the oldest entry if the room may forget that.
// Otherwise it returns ErrKeysExhausted. Each source has only one slot. The entry is not remembered
// until add.
func (k *keys) assignSlot(e *persistence.KeyEntry, by dedupKind) error {
	list := k.lists[by]
	n := len(list)
	switch by {
	case byRetry:
		e.Slot = firstRetry + k.nextRetry
	case bySource:
		if before := k.byHash[e.Hash]; before != nil {
			e.Slot = before.Slot
		} else if n < maxSources {
			e.Slot = firstSource + uint32(n)
		} else {
			e.Slot = list[0].Slot
		}
	case byKey:
		switch {
		case n >= minKeys && list[0].Time+keyAge.Milliseconds() < e.Time:
			e.Slot = list[0].Slot
		case n < maxKeys:
			e.Slot = uint32(n)
		default:
			return rpc.ErrKeysExhausted
		}
	}
	return nil
}

// add remembers an entry that assignSlot has given a slot, and forgets the entry that had this slot.
func (k *keys) add(e *persistence.KeyEntry) {
	by := dedupKindOf(e)
	list := &k.lists[by]
	switch {
	case by == byRetry:
		if k.nextRetry = (k.nextRetry + 1) % maxRetries; len(*list) == maxRetries {
			k.forget(list, 0)
		}
	case by == bySource:
		if i := slices.IndexFunc(*list, func(old *persistence.KeyEntry) bool { return old.Slot == e.Slot }); i >= 0 {
			k.forget(list, i)
		}
	case int(e.Slot) < len(*list):
		k.forget(list, 0)
	}
	*list = append(*list, e)
	k.byHash[e.Hash] = e
	k.answers += len(e.Answer)
}

// forget removes the entry with index i from its list.
func (k *keys) forget(list *[]*persistence.KeyEntry, i int) {
	old := (*list)[i]
	k.answers -= len(old.Answer)
	copy((*list)[1:], (*list)[:i])
	(*list)[0] = nil
	*list = (*list)[1:]
	if k.byHash[old.Hash] == old {
		delete(k.byHash, old.Hash)
	}
}

// replace replaces an entry by another one with the same name.
func (k *keys) replace(old, e *persistence.KeyEntry) {
	list := k.lists[dedupKindOf(e)]
	if i := slices.Index(list, old); i >= 0 {
		list[i] = e
		k.byHash[e.Hash] = e
		k.answers += len(e.Answer) - len(old.Answer)
	}
}

// publishEntry returns what identifies a message, and the entry for it, or nil if the message has
// no name.
func (r *room) publishEntry(p *rpc.Publish, now int64) (*persistence.KeyEntry, dedupKind) {
	switch {
	case p.Source != "":
		e := &persistence.KeyEntry{Hash: hash("\x00", p.Source), Time: now} // no key has this hash
		binary.BigEndian.PutUint64(e.Body[:], p.Offset)
		return e, bySource
	case p.Key != "":
		return r.keyEntry(p.Key, p.KeyOwner, hash(p.Event, "\x00", string(p.Body)), now), byKey
	}
	return retryEntry(p.Retry, now), byRetry
}

// callEntry does the same for a call.
func (r *room) callEntry(c *rpc.Call, now int64) (*persistence.KeyEntry, dedupKind) {
	if c.Key != "" {
		return r.keyEntry(c.Key, c.KeyOwner, hash(c.Method, "\x00", c.Target, "\x00", string(c.Body)), now), byKey
	}
	return retryEntry(c.Retry, now), byRetry
}

// keyEntry returns the entry for a request with an Idempotency-Key. Each owner has keys of its own.
// But a request that the room remembers without an owner is a repetition for everybody, because
// earlier releases stored no owners.
func (r *room) keyEntry(key, owner string, body [16]byte, now int64) *persistence.KeyEntry {
	e := &persistence.KeyEntry{Hash: hash(key), Body: body, Time: now}
	if owner == "" {
		return e
	}
	name := hash(owner)
	owned := hash("\x01", string(name[:]), key)
	if shared := r.remembered(e.Hash); shared == nil || shared.Body != body || r.remembered(owned) != nil {
		e.Hash = owned
	}
	return e
}

// remembered returns the entry of a request that is done or in progress, or nil.
func (r *room) remembered(hash [16]byte) *persistence.KeyEntry {
	if q := r.inProgress[hash]; q != nil {
		return q.entry
	}
	return r.keys.find(hash)
}

// retryEntry returns the entry for a random name, or nil if there is none. It needs no hash of the
// body, because only one node repeats the request, and always with the same body.
func retryEntry(name []byte, now int64) *persistence.KeyEntry {
	if len(name) != 16 {
		return nil
	}
	return &persistence.KeyEntry{Hash: [16]byte(name), Time: now}
}

func hash(parts ...string) [16]byte {
	h := sha256.New()
	for _, p := range parts {
		h.Write([]byte(p))
	}
	return [16]byte(h.Sum(nil))
}

// wasRead reports whether the offset in a source that e names was read before. Before is the newest
// entry of the source. Older offsets count as read for keyAge, and the last minKeys offsets also
// after that. So a source that is read again from its beginning, after some time, is published
// again.
func wasRead(before, e *persistence.KeyEntry) bool {
	newest, offset := binary.BigEndian.Uint64(before.Body[:]), binary.BigEndian.Uint64(e.Body[:])
	return offset <= newest && (before.Time+keyAge.Milliseconds() >= e.Time || newest-offset < minKeys)
}
