package pebblestore

import (
	"bytes"
	"context"
	"errors"
	"math"
	"runtime"
	"time"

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

// WithSweepDelay returns c with another time from a removal until the store looks after it.
func WithSweepDelay(c Config, delay time.Duration) Config {
	c.sweepDelay = delay
	return c
}

// Tidy does at once what the store does some seconds after a removal.
func (s *Store) Tidy() { s.tidy() }

// Flush writes the memtable to a table.
func (s *Store) Flush() error { return s.flush() }

// Settle merges all tables into the lowest level.
func (s *Store) Settle() error {
	s.sweeper.running <- struct{}{}
	s.sweeper.reclaimed = time.Now()
	return s.withToken(func() error { return errors.Join(s.flush(), s.pushDown(context.Background(), math.MaxUint64>>8)) })
}

// SpendBudget leaves no budget for sweeps for an hour.
func (s *Store) SpendBudget() { s.sweeper.saved.notBefore = s.cfg.Now().Add(time.Hour) }

// Rewritten returns how many bytes all compactions have written.
func (s *Store) Rewritten() uint64 { return s.db.Metrics().Total().TableBytesCompacted }

// SweepOwed reports whether the store has noted that deleted data may be in its files.
func (s *Store) SweepOwed() bool { return s.sweepOwed() }

// AfterSweep is the budget of sweeps.
var AfterSweep = afterSweep

// MaxBacklog is how many layers of tables make commits wait.
const MaxBacklog = maxBacklog

// Layers returns how many layers of tables wait for compaction.
func (s *Store) Layers() int { return int(s.db.Metrics().Levels[0].Sublevels) }
