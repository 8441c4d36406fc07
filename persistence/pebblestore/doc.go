// Package pebblestore stores rooms on disk, in a Pebble store (an LSM tree).
//
// # What is stored of a room
//
//   - One meta. Every turn overwrites it.
//   - The newest messages, in a fixed number of slots. A new message overwrites the oldest one.
//   - The idempotency keys, also in slots.
//   - One value for each item that the room has stored.
//   - A fence, if the room is replicated.
//
// Overwriting needs no deletions, so the size of a busy store depends on the number of its rooms,
// not on the number of their messages. keys.go describes all keys.
//
// # Commit
//
// Each Commit is one Pebble batch and one fsync. Pebble shows a batch to readers before the fsync
// has ended. So readers of the rooms in the batch wait for the end of the fsync (see gate). If a
// snapshot replaces a room, the same batch deletes the old slots and items.
//
// # Journal
//
// A message changes up to three keys: its slot, a slot for its idempotency key, and the meta. To
// insert these into Pebble's memtable takes long, and a busy room soon overwrites most of them. So a
// commit writes all its small messages as one value, a journal entry, and keeps them in memory.
// Later a checkpoint writes the idempotency keys, but only the newest meta and messages of each
// room, and deletes the entries. This happens
//
//   - when the journal is full,
//   - before one of its rooms is read, or gets a write that does not fit the journal (fitsJournal),
//   - in Close, and in Open after a crash.
//
// # Deleted data
//
// A deletion only hides data, and Pebble rewrites tables only when enough new data has arrived. So
// each commit notes what it removes (removals), and some seconds later the store does two things:
//
//   - It reclaims space: it rewrites the tables from which so much was removed that this pays.
//   - It sweeps, if its budget allows that: it removes all deleted data, however little, from tables,
//     logs and the manifest. Purge sweeps at once.
//
// # Failures
//
// After a failed write or fsync, it is unknown what the disk holds. Then the store calls
// Config.Fatal, which ends the process. A damaged table does not stop the store: see Store.Damage.
//
// # Writes that were lost without a trace
//
// Pebble can't distinguish a log that was cut short from a complete one. The same is true of its
// manifest. So after a crash or a power cut, the newest writes may be missing, and Pebble still
// opens the store without an error. Two rules make such a loss visible:
//
//   - A store that was not closed cleanly gets a new life when it is opened (persistence.Life).
//   - A store counts as closed cleanly only if everything was written to tables, the log was empty,
//     and the manifest has not changed since (see cleanName).
package pebblestore
