// Package backup is for Parlor's own use: it reads and writes backups of a store.
//
// A backup is a tar archive, so that tar can list and unpack it:
//
//	parlor-backup.json       a Header: which store it is from, and when it was made
//	00000001.zst, …          keys and values of the store, in the order of the keys
//	damage.json              a Damage, only if the backup lacks something; older releases refuse it
//	end.json                 a Summary, to check that nothing is missing
//
// The numbered entries are compressed with zstd. Unpacked, each entry is a sequence of
//
//	length of the key (uvarint)  length of the value (uvarint)  key  value
//
// Header.Store contains the version of the store's format, which defines what the keys and values
// mean. Each entry has the CRC-32C of its content as its PAX comment.
//
// Writer and Reader keep one entry in memory, a few MiB.
package backup
