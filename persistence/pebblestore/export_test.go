package pebblestore

import (
	"bytes"
	"runtime"

	"github.com/parlor-sse/parlor/persistence"
)

// CleanName is the name of the file that marks the store as closed cleanly.
const CleanName = cleanName

// Functions for tests that damage certain keys.
var (
	AppendRoom = appendRoom
	AppendSlot = appendSlot
	AppendItem = appendItem
	AppendID   = appendID

	AppendJournalEntry = appendJournalEntry
)

// Prefixes of keys, whole keys and limits.
const (
	PrefixFence     = prefixFence
	PrefixID        = prefixID
	PrefixKeyEntry  = prefixKeyEntry
	PrefixMeta      = prefixMeta
	PrefixRecord    = prefixRecord
	KeyFormat       = keyFormat
	KeyLife         = keyLife
	FormatVersion   = formatVersion
	MaxDeletedItems = maxDeletedItems

	FormatWithJournal = formatWithJournal
	MaxJournalBytes   = maxJournalBytes
	MaxJournalRooms   = maxJournalRooms
	MaxJournaledData  = maxJournaledData
)

// Waiting returns how many calls of all stores wait for a running commit.
func Waiting() int {
	stacks := make([]byte, 1<<20)
	return bytes.Count(stacks[:runtime.Stack(stacks, true)], []byte("(*Store).snapshotBetweenCommits("))
}

// JournaledMessages returns how many messages of room the journal has in memory. No commit may run.
func (s *Store) JournaledMessages(room persistence.RoomKey) int {
	return len(s.journal.rooms[room].records)
}

// Journal returns what the journal has. No commit may run.
func (s *Store) Journal() (entries, size, rooms int) {
	return int(s.journal.entries), s.journal.bytes, len(s.journal.rooms)
}
