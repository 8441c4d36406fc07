package pebblestore

import (
	"encoding/binary"
	"encoding/hex"
	"strings"

	"github.com/parlor-sse/parlor/persistence"
)

// All keys of the store:
//
//	0x00 name                        about the store itself
//	0x00 "floor" group               the floor of a group of rooms; see persistence.Floors
//	0x00 "journal" number            a journal entry; the value is a Pebble batch
//	'a' time kind 0x00 name          a room's alarm; the value is empty
//	'f' kind 0x00 name               a room's fence
//	'i' kind 0x00 base               the name of the room with an object id
//	'k' kind 0x00 name 0x00 slot     an idempotency key
//	'm' kind 0x00 name               a room's meta
//	'r' kind 0x00 name 0x00 slot     a message
//	's' kind 0x00 name 0x00 item     a stored value
//
// A slot and a number have four bytes, a time has eight, all big endian. A base is the first half
// of an object id, 16 bytes. The key of an item may contain any bytes. Kinds and names have no NUL,
// so under each prefix, rooms are sorted by kind and name. All metas are next to each other, so
// that listing the rooms reads only the metas and the fences.
//
// Every room that has a turn has a meta. Only such rooms have slots and items. The alarm of a room
// is stored twice: in the meta and under 'a'. The object id of a room is stored under 'i', unless
// it is also the name of the room. A room that was never replicated has no fence. A room without a
// turn has only a fence, if its replica has promised something.
const (
	prefixAlarm    = 'a'
	prefixFence    = 'f'
	prefixID       = 'i'
	prefixKeyEntry = 'k'
	prefixMeta     = 'm'
	prefixRecord   = 'r'
	prefixItem     = 's'

	separator = 0x00
	slotBytes = 4
	timeBytes = 8
)

// Keys about the store itself.
const (
	keyFormat  = "\x00format" // version of the format, decimal
	keyLife    = "\x00life"
	keyFloor   = "\x00floor"   // followed by the group, in two bytes
	keyJournal = "\x00journal" // followed by the number of an entry
	keySweep   = "\x00sweep"   // a sweepState
	keyFiller  = "\xfffiller"  // exists only for moments; see replaceManifest
)

// appendRoom appends the part of a key that names the room.
func appendRoom(dst []byte, prefix byte, room persistence.RoomKey) []byte {
	return appendName(append(dst, prefix), room)
}

func appendName(dst []byte, room persistence.RoomKey) []byte {
	dst = append(dst, room.Kind...)
	dst = append(dst, separator)
	return append(dst, room.Name...)
}

// appendSlot appends the key of one of the room's slots.
func appendSlot(dst []byte, prefix byte, room persistence.RoomKey, slot uint32) []byte {
	dst = append(appendRoom(dst, prefix, room), separator)
	return binary.BigEndian.AppendUint32(dst, slot)
}

// appendItem appends the key of one of the room's items.
func appendItem(dst []byte, room persistence.RoomKey, item string) []byte {
	dst = append(appendRoom(dst, prefixItem, room), separator)
	return append(dst, item...)
}

// appendAlarm appends the key of the room's alarm. The time must not be negative.
func appendAlarm(dst []byte, at int64, room persistence.RoomKey) []byte {
	dst = append(dst, prefixAlarm)
	dst = binary.BigEndian.AppendUint64(dst, uint64(at))
	return appendName(dst, room)
}

// appendJournalEntry appends the key of a journal entry.
func appendJournalEntry(dst []byte, number uint32) []byte {
	return binary.BigEndian.AppendUint32(append(dst, keyJournal...), number)
}

// baseDigits is how many digits of an object id identify the room. The other digits are a
// signature.
const baseDigits = 32

// appendID appends the key of an object id.
func appendID(dst []byte, kind, id string) []byte {
	dst = append(dst, prefixID)
	dst = append(dst, kind...)
	dst = append(dst, separator)
	dst, _ = hex.AppendDecode(dst, []byte(id[:baseDigits])) // a valid id has only digits
	return dst
}

// partBounds returns the bounds of the keys of all slots or items of the room. lower comes before
// the first of these keys, and upper after the last.
func partBounds(prefix byte, room persistence.RoomKey) (lower, upper []byte) {
	lower = append(appendRoom(nil, prefix, room), separator)
	upper = append(appendRoom(nil, prefix, room), separator+1)
	return lower, upper
}

// prefixBounds returns the bounds of all keys with the prefix.
func prefixBounds(prefix byte) (lower, upper []byte) { return []byte{prefix}, []byte{prefix + 1} }

// roomOf returns the room from the key of a meta or a fence.
func roomOf(key []byte) (persistence.RoomKey, bool) {
	if len(key) == 0 || key[0] != prefixMeta && key[0] != prefixFence {
		return persistence.RoomKey{}, false
	}
	return nameOf(key[1:])
}

// alarmOf returns the room and the time from the key of an alarm.
func alarmOf(key []byte) (room persistence.RoomKey, at int64, ok bool) {
	if len(key) < 1+timeBytes || key[0] != prefixAlarm {
		return persistence.RoomKey{}, 0, false
	}
	room, ok = nameOf(key[1+timeBytes:])
	return room, int64(binary.BigEndian.Uint64(key[1:])), ok
}

func nameOf(b []byte) (persistence.RoomKey, bool) {
	kind, name, ok := strings.Cut(string(b), string(rune(separator)))
	return persistence.RoomKey{Kind: kind, Name: name}, ok
}
