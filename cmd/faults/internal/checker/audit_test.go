package checker_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/parlor-sse/parlor/cmd/faults/internal/checker"
	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
)

// audit is a history with entries of auditors. No two readings or writes have the same second.
type audit struct{ *history.History }

// write adds a write whose mark and digest are the text.
func (a audit) write(name string, durable bool, at int64, id, text string) {
	a.Writes = append(a.Writes, history.Write{Name: name, Durable: durable, Time: at * second, Mark: text, ID: id, SHA: text})
}

func (a audit) read(name string, durable bool, at int64, from, told string, items ...history.Stored) {
	a.Readings = append(a.Readings, history.Reading{Name: name, Durable: durable, Node: "n2", Time: at * second, From: from, Told: told, Items: items})
}

func (a audit) reading(at int64) *history.Reading {
	return find(a.Readings, func(r history.Reading) bool { return r.Time == at*second })
}

func (a audit) written(at int64) *history.Write {
	return find(a.Writes, func(w history.Write) bool { return w.Time == at*second })
}

// messages returns the messages of room a with these ids.
func messages(ids ...string) []history.Stored { return replicaOf("", "a", ids...).Messages }

// appends returns the lines of a durable stream with these appends.
func appends(marks ...string) (all []history.Stored) {
	for _, m := range marks {
		all = append(all, history.Stored{SHA: history.Digest("", []byte(lines(m)))})
	}
	return all
}

// breakage is a change of a good history, and exactly the invariants that it breaks.
type breakage struct {
	name string
	make func(audit)
	want []string
}

func testBreakages(t *testing.T, good func() audit, tests []breakage) {
	for _, test := range append(tests, breakage{"nothing is wrong", func(audit) {}, nil}) {
		t.Run(test.name, func(t *testing.T) {
			a := good()
			test.make(a)
			r := checker.Check(a.History)
			if got := slices.Sorted(maps.Keys(r.Broken)); !slices.Equal(got, test.want) {
				t.Errorf("broken: %v, want %v\n%s", got, test.want, describe(r))
			}
		})
	}
}

// withDeletions returns a good history in which room r and durable stream d are deleted and used again,
// and durable stream k is kept.
func withDeletions() audit {
	a := audit{good()}
	a.write("r", false, 1, "3-1", "old message")
	a.write("d", true, 2, "1_10", "old line")
	a.write("k", true, 3, "2_10", "kept line")
	a.Deletions = []history.Deletion{{Name: "r", Time: 10 * second}, {Name: "d", Time: 11 * second}}
	a.read("r", false, 20, "", "erased")
	a.read("d", true, 21, "", "404")
	a.write("r", false, 30, "4-1", "new message")
	a.write("d", true, 31, "5_10", "new line")
	a.read("r", false, 40, "", "", history.Stored{ID: "4-1", SHA: "new message"})
	a.read("d", true, 41, "", "", history.Stored{SHA: "new line"})
	a.read("r", false, 42, "3-1", "reset", history.Stored{ID: "4-1", SHA: "new message"})
	a.read("d", true, 43, "1_10", "410")
	a.read("k", true, 44, "", "", history.Stored{SHA: "kept line"})
	a.Searches = []history.Search{
		{Place: "an early backup", Time: 5 * second, Marks: []string{"old message", "old line", "kept line"}},
		{Place: "a late backup", Time: 50 * second, Marks: []string{"new message", "new line", "kept line"}},
	}
	return a
}

func TestDeletions(t *testing.T) {
	oldMessage, oldLine := history.Stored{ID: "3-1", SHA: "old message"}, history.Stored{SHA: "old line"}
	testBreakages(t, withDeletions, []breakage{
		{"a deleted room returns", func(a audit) { a.reading(20).Items = []history.Stored{oldMessage} }, []string{"I20"}},
		{"a deleted stream returns", func(a audit) { a.reading(21).Items, a.reading(21).Told = []history.Stored{oldLine}, "" }, []string{"I20"}},
		{"the old room replaces the new one", func(a audit) { a.reading(40).Items[0] = oldMessage }, []string{"I20"}},
		{"old lines come before the new", func(a audit) { a.reading(41).Items = slices.Insert(a.reading(41).Items, 0, oldLine) }, []string{"I20"}},
		{"the deletion takes the new stream, too", func(a audit) { a.reading(41).Items, a.reading(41).Told = nil, "404" }, []string{"I20"}},
		{"a listener is not told", func(a audit) { a.Deletions[0].Untold = []string{"n3"} }, []string{"I20"}},
		{"a later backup has a message", func(a audit) { a.Searches[1].Marks = []string{"old message"} }, []string{"I20"}},
		{"a later backup has a line", func(a audit) { a.Searches[0].Time = 12 * second; a.Searches[0].Marks = []string{"old line"} }, []string{"I20"}},
		{"an id is used again", func(a audit) {
			a.written(30).ID, a.reading(40).Items[0].ID, a.reading(42).Items[0].ID = "3-1", "3-1", "3-1"
		}, []string{"I21"}},
		{"an offset is used again", func(a audit) { a.written(31).ID = "1_10" }, []string{"I21"}},
		{"an old id is accepted", func(a audit) { a.reading(42).Items, a.reading(42).Told = nil, "" }, []string{"I21"}},
		{"an old offset is accepted", func(a audit) { a.reading(43).Told = "" }, []string{"I21"}},
		{"a stream that was not deleted is gone", func(a audit) { a.reading(44).Items, a.reading(44).Told = nil, "404" }, []string{"I15"}},
		{"the auditor invents an id", func(a audit) { a.reading(42).From = "1-1" }, []string{"expected"}},
	})
}

// withRestore returns a good history with a backup from second 35 to 55. It has five messages of room a,
// of which three were acknowledged before, nothing of room b, stream s without its last append, and the
// closed stream c.
func withRestore() audit {
	a := audit{withDurableStreams()}
	a.Backups = []history.Backup{{Call: 35 * second, Return: 55 * second}}
	a.Phases = append(a.Phases, history.Phase{Name: history.Restored, Time: 110 * second})
	s, line, message := appends("a 0 0", "b 0 0", "b 1 0", "a 0 1"), history.Stored{SHA: "line"}, history.Stored{ID: "12-6", SHA: "message"}
	a.read("a", false, 111, "", "", messages("7-3", "7-4", "7-5")...)
	a.read("b", false, 112, "", "")
	a.read("s", true, 113, "", "", s...)
	a.read("c", true, 114, "", "", appends("a 0 0", "a 0 1")...)
	a.reading(114).Closed = true
	a.write("a", false, 120, message.ID, message.SHA)
	a.write("s", true, 121, "after the restore", line.SHA)
	a.read("s", true, 130, "", "", append(slices.Clone(s), line)...)
	a.read("s", true, 131, "after b 1 0", "", s[3], line)
	a.read("s", true, 132, "after a 0 2", "410")
	a.read("a", false, 133, "7-4", "", append(messages("7-5"), message)...)
	a.read("a", false, 134, "7-1", "gap", append(messages("7-4", "7-5"), message)...)
	a.read("a", false, 135, "9-6", "reset", append(messages("7-4", "7-5"), message)...)
	return a
}

// onlyFirstReadings removes what the auditors did after their first readings.
func (a audit) onlyFirstReadings() { a.Writes, a.Readings = nil, a.Readings[:4] }

func TestRestore(t *testing.T) {
	testBreakages(t, withRestore, []breakage{
		{"a byte of a stream differs", func(a audit) {
			a.reading(113).Items[1].SHA = history.Digest("", []byte("b 0 0 text of b 0 1\n"))
		}, []string{"I19"}},
		{"a stream lacks an append in the middle", func(a audit) {
			a.onlyFirstReadings()
			a.reading(113).Items = appends("a 0 0", "b 1 0", "a 0 1", "a 0 2")
		}, []string{"I19"}},
		{"a stream lacks what was acknowledged before the backup", func(a audit) {
			a.onlyFirstReadings()
			a.reading(113).Items = appends("a 0 0", "b 0 0", "b 1 0")
		}, []string{"I19"}},
		{"a stream ends inside an append", func(a audit) {
			a.onlyFirstReadings()
			a.reading(113).Items = append(a.reading(113).Items, history.Stored{SHA: history.Digest("", []byte("a 0 2 te"))})
		}, []string{"I19"}},
		{"a stream has more than the original", func(a audit) {
			a.onlyFirstReadings()
			a.reading(113).Items = append(a.reading(113).Items, appends("a 0 2", "a 0 3")...)
		}, []string{"I19"}},
		{"a stream breaks off after all that it must have", func(a audit) { a.reading(113).Told = "404" }, []string{"I19"}},
		{"old bytes are among the new", func(a audit) { a.reading(130).Items[4] = appends("a 0 2")[0] }, []string{"I19"}},
		{"a closed stream is open", func(a audit) { a.reading(114).Closed = false }, []string{"I19"}},
		{"an open stream is closed", func(a audit) { a.reading(113).Closed = true }, []string{"I19"}},
		{"a stream is never read", func(a audit) { a.Readings = slices.Delete(a.Readings, 3, 4) }, []string{"I19"}},
		{"an offset that the backup has is refused", func(a audit) { a.reading(131).Items, a.reading(131).Told = nil, "410" }, []string{"I19"}},
		{"a lost offset is accepted", func(a audit) { a.reading(132).Told = "" }, []string{"I21"}},
		{"a lost offset is given out again", func(a audit) { a.written(121).ID = "after a 0 2" }, []string{"I21"}},
		{"a room lacks what was acknowledged before the backup", func(a audit) {
			a.onlyFirstReadings()
			a.reading(111).Items = messages("7-1", "7-2")
		}, []string{"I19"}},
		{"a room keeps too few messages", func(a audit) { a.reading(111).Items = messages("7-4", "7-5") }, []string{"I19"}},
		{"a node gives more than the room keeps", func(a audit) { a.reading(111).Items = messages("7-2", "7-3", "7-4", "7-5") }, nil},
		{"a message differs", func(a audit) { a.reading(111).Items[0].SHA = "other" }, []string{"I19"}},
		{"a message has another id", func(a audit) { a.reading(111).Items[2].ID = "12-5" }, []string{"I19"}},
		{"an id that the backup has is reset", func(a audit) { a.reading(133).Told = "reset" }, []string{"I19"}},
		{"a lost id is accepted", func(a audit) { a.reading(135).Items, a.reading(135).Told = nil, "" }, []string{"I21"}},
		{"a lost id is given out again", func(a audit) {
			a.Readings = a.Readings[:4]
			a.written(120).ID = "9-6"
		}, []string{"I21"}},
	})
}

func TestWorking(t *testing.T) {
	// From second 15 to 33, room a accepts messages at 21 and 31, and stream c says at 30 that it is closed.
	working := func() audit {
		a := audit{withDurableStreams()}
		a.Faults = append(a.Faults, history.Fault{Name: "zone", Start: 15 * second, End: 33 * second, Working: []string{"a", "c"}})
		return a
	}
	add := func(name string) func(audit) {
		return func(a audit) { a.Faults[1].Working = append(a.Faults[1].Working, name) }
	}
	testBreakages(t, working, []breakage{
		{"a room works only after the fault", add("b"), []string{"I18"}},
		{"a stream works only in the first half", add("s"), []string{"I18"}},
		{"a room's answer comes after the fault", func(a audit) { a.Faults[1].End = 30*second + second*3/4 }, []string{"I18"}},
	})
}
