// Package persistencetest contains the tests that every persistence.Store must pass.
package persistencetest

import (
	"testing"

	"github.com/parlor-sse/parlor/persistence"
)

// Subject is a place where the tested store keeps its data, such as a directory.
type Subject struct {
	// Open opens the store with histories of the given size. If it can't, it fails the test. At
	// most one store is open at a time. The tests close it.
	Open func(t *testing.T, history int) persistence.Store
	// Persistent is true if committed writes are still there after the store was closed and opened
	// again.
	Persistent bool
	// Crash simulates a power cut. Nothing that the open store writes after that is kept, and the
	// tests do not use this store again. Nil: the store need not survive a crash.
	Crash func(t *testing.T)
}

// Run runs the tests. newSubject returns a new, empty place for each test.
func Run(t *testing.T, newSubject func(t *testing.T) Subject) {
	for _, test := range []struct {
		name              string
		run               func(*testing.T, Subject)
		persistent, crash bool // what the test needs of the Subject
	}{
		{name: "Life", run: withStore(testLife)},
		{name: "EmptyRoom", run: withStore(testEmptyRoom)},
		{name: "History", run: withStore(testHistory)},
		{name: "HistoryOfOneBatch", run: withStore(testHistoryOfOneBatch)},
		{name: "LateStart", run: withStore(testLateStart)},
		{name: "Lineage", run: testLineage},
		{name: "Keys", run: withStore(testKeys)},
		{name: "ManyRooms", run: withStore(testManyRooms)},
		{name: "Turns", run: withStore(testTurns)},
		{name: "TurnsOfOneBatch", run: withStore(testTurnsOfOneBatch)},
		{name: "Storage", run: withStore(testStorage)},
		{name: "StorageOfOneBatch", run: withStore(testStorageOfOneBatch)},
		{name: "StorageOfManyItems", run: withStore(testStorageOfManyItems)},
		{name: "StorageIsTheCallers", run: withStore(testStorageIsTheCallers)},
		{name: "Alarms", run: withStore(testAlarms)},
		{name: "AlarmsOfSnapshots", run: withStore(testAlarmsOfSnapshots)},
		{name: "AlarmsCallStore", run: withStore(testAlarmsCallStore)},
		{name: "Find", run: withStore(testFind)},
		{name: "Fence", run: withStore(testFence)},
		{name: "FenceAlone", run: withStore(testFenceAlone)},
		{name: "Snapshot", run: withStore(testSnapshot)},
		{name: "SnapshotReplacesEverything", run: withStore(testSnapshotReplacesEverything)},
		{name: "SnapshotContinues", run: withStore(testSnapshotContinues)},
		{name: "Forget", run: withStore(testForget)},
		{name: "Floor", run: testFloor},
		{name: "Heads", run: withStore(testHeads)},
		{name: "MixedBatch", run: withStore(testMixedBatch)},
		{name: "InvalidWrite", run: withStore(testInvalidWrite)},
		{name: "InvalidTurn", run: withStore(testInvalidTurn)},
		{name: "InvalidKinds", run: withStore(testInvalidKinds)},
		{name: "InvalidRoom", run: withStore(testInvalidRoom)},
		{name: "Rooms", run: withStore(testRooms)},
		{name: "RoomsWithFences", run: withStore(testRoomsWithFences)},
		{name: "RoomsPaged", run: withStore(testRoomsPaged)},
		{name: "RoomsCallsStore", run: withStore(testRoomsCallsStore)},
		{name: "Close", run: testClose},
		{name: "LoadDuringCommit", run: withStore(testLoadDuringCommit)},
		{name: "LoadDuringSnapshot", run: withStore(testLoadDuringSnapshot)},
		{name: "Reopen", run: testReopen, persistent: true},
		{name: "ReopenSnapshots", run: testReopenSnapshots, persistent: true},
		{name: "HistoryChange", run: testHistoryChange, persistent: true},
		{name: "HistoryChangeUnloaded", run: testHistoryChangeUnloaded, persistent: true},
		{name: "Crash", run: testCrash, crash: true},
		{name: "CrashTwice", run: testCrashTwice, crash: true},
		{name: "CrashKeepsFences", run: testCrashKeepsFences, crash: true},
		{name: "CrashKeepsSnapshots", run: testCrashKeepsSnapshots, crash: true},
		{name: "CrashKeepsTurns", run: testCrashKeepsTurns, crash: true},
		{name: "Model", run: testModel},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := newSubject(t)
			if test.persistent && !s.Persistent {
				t.Skip("does not apply: the store is not persistent")
			}
			if test.crash && s.Crash == nil {
				t.Skip("does not apply: the store need not survive a crash")
			}
			test.run(t, s)
		})
	}
}

// history is how many messages of a room the store keeps in most tests.
const history = 10

// withStore returns a test that opens a store, runs test with it, and closes it.
func withStore(test func(*testing.T, persistence.Store)) func(*testing.T, Subject) {
	return func(t *testing.T, subject Subject) {
		s := subject.Open(t, history)
		defer closeStore(t, s)
		test(t, s)
	}
}
