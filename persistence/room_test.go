package persistence_test

import (
	"errors"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/persistence"
)

func TestPositionText(t *testing.T) {
	for text, want := range map[string]persistence.Position{
		"0-0":             {},
		"7-42":            {Epoch: 7, Seq: 42},
		"1700000000000-1": {Epoch: 1_700_000_000_000, Seq: 1},
		"10-100":          {Epoch: 10, Seq: 100},
		"18446744073709551615-18446744073709551615": {Epoch: math.MaxUint64, Seq: math.MaxUint64},
	} {
		got, err := persistence.ParsePosition(text)
		if err != nil || got != want {
			t.Errorf("ParsePosition(%q) = %v, %v, want %v", text, got, err, want)
		}
		if s := want.String(); s != text {
			t.Errorf("String of %+v is %q, want %q", want, s, text)
		}
		if s := string(want.Append([]byte("id: "))); s != "id: "+text {
			t.Errorf("Append gives %q, want %q", s, "id: "+text)
		}
	}
}

func TestParsePositionMalformed(t *testing.T) {
	for _, text := range []string{
		"", "-", "7", "7-", "-42", "7-42-1", "7--42", "--",
		"+7-42", "7-+42", "-7-42", "7 -42", "7- 42", " 7-42", "7-42 ", "7-42\n", "7-42\x00",
		"07-42", "7-042", "00-0", "0-00",
		"7.0-42", "7e1-42", "0x7-42", "7_0-42", "a-b", "7:42", "7\u201342", "\u0667-\u0664",
		"18446744073709551616-1", "1-18446744073709551616", strings.Repeat("9", 5000) + "-1",
	} {
		if got, err := persistence.ParsePosition(text); !errors.Is(err, persistence.ErrMalformedPosition) {
			t.Errorf("ParsePosition(%.40q) = %v, %v, want ErrMalformedPosition", text, got, err)
		}
	}
}

func TestPositionAppendAllocatesNothing(t *testing.T) {
	buf := make([]byte, 0, 64)
	p := persistence.Position{Epoch: math.MaxUint64, Seq: math.MaxUint64}
	if n := testing.AllocsPerRun(100, func() { buf = p.Append(buf[:0]) }); n != 0 {
		t.Errorf("Append allocates %v times", n)
	}
}

func TestLineageBegin(t *testing.T) {
	for _, test := range []struct {
		name         string
		from         persistence.Lineage
		epoch, first uint64
		want         persistence.Lineage
	}{
		{"first", nil, 7, 1, persistence.Lineage{{7, 1}}},
		{"next", persistence.Lineage{{7, 1}}, 9, 5, persistence.Lineage{{7, 1}, {9, 5}}},
		{"empty one is replaced", persistence.Lineage{{7, 1}, {9, 5}}, 12, 5, persistence.Lineage{{7, 1}, {12, 5}}},
		{"only one, empty, is replaced", persistence.Lineage{{7, 1}}, 9, 1, persistence.Lineage{{9, 1}}},
		{"several beyond a lost end are replaced", persistence.Lineage{{7, 1}, {9, 5}, {12, 8}}, 20, 4, persistence.Lineage{{7, 1}, {20, 4}}},
	} {
		t.Run(test.name, func(t *testing.T) {
			before := slices.Clone(test.from)
			if got := test.from.Begin(test.epoch, test.first); !slices.Equal(got, test.want) {
				t.Errorf("Begin(%d, %d) = %v, want %v", test.epoch, test.first, got, test.want)
			}
			if !slices.Equal(test.from, before) {
				t.Errorf("Begin changed its receiver to %v", test.from)
			}
		})
	}
}

func TestLineageBeginForgetsTheOldest(t *testing.T) {
	var l persistence.Lineage
	for i := uint64(1); i <= 3*persistence.MaxSpans; i++ {
		l = l.Begin(10*i, i)
	}
	if len(l) != persistence.MaxSpans {
		t.Fatalf("%d spans, want %d", len(l), persistence.MaxSpans)
	}
	if want := (persistence.Span{Epoch: 10 * (2*persistence.MaxSpans + 1), First: 2*persistence.MaxSpans + 1}); l[0] != want {
		t.Errorf("oldest is %v, want %v", l[0], want)
	}
	// If the newest epoch has no message, it is replaced, and no older one is removed.
	if got := l.Begin(1000, 3*persistence.MaxSpans); got[0] != l[0] || len(got) != persistence.MaxSpans {
		t.Errorf("replacing the newest span gave %v", got)
	}
}

func TestLineageAdmits(t *testing.T) {
	l := persistence.Lineage{{7, 10}, {9, 15}, {12, 16}}
	for _, test := range []struct {
		at     persistence.Position
		epoch  uint64 // result of EpochOf; 0 for none
		admits bool
	}{
		{persistence.Position{Epoch: 7, Seq: 10}, 7, true},
		{persistence.Position{Epoch: 7, Seq: 14}, 7, true},
		{persistence.Position{Epoch: 7, Seq: 15}, 9, false}, // the epoch ended before this message
		{persistence.Position{Epoch: 9, Seq: 15}, 9, true},
		{persistence.Position{Epoch: 9, Seq: 14}, 7, false}, // the epoch began after this message
		{persistence.Position{Epoch: 12, Seq: 1 << 60}, 12, true},
		{persistence.Position{Epoch: 13, Seq: 1 << 60}, 12, false},
		{persistence.Position{Epoch: 8, Seq: 12}, 7, false}, // the room never had this epoch
		{persistence.Position{Epoch: 6, Seq: 9}, 0, true},   // older than the lineage
		{persistence.Position{Epoch: 7, Seq: 9}, 0, false},
	} {
		epoch, ok := l.EpochOf(test.at.Seq)
		if epoch != test.epoch || ok != (test.epoch != 0) {
			t.Errorf("EpochOf(%d) = %d, %v, want %d", test.at.Seq, epoch, ok, test.epoch)
		}
		if got := l.Admits(test.at); got != test.admits {
			t.Errorf("Admits(%v) = %v", test.at, got)
		}
	}
	if l.Current() != 12 || !l.Knows(7) || !l.Knows(12) || l.Knows(8) {
		t.Errorf("current %d, knows 7, 12 and 8: %v %v %v", l.Current(), l.Knows(7), l.Knows(12), l.Knows(8))
	}
}

func TestEmptyLineage(t *testing.T) {
	var l persistence.Lineage
	if _, ok := l.EpochOf(1); ok || l.Current() != 0 || l.Knows(0) || l.Admits(persistence.Position{}) {
		t.Error("an empty lineage knows something")
	}
}

// run returns n records of the epoch, beginning with seq first.
func run(epoch, first uint64, n int) []persistence.Record {
	var out []persistence.Record
	for i := range uint64(n) {
		out = append(out, persistence.Record{Position: persistence.Position{Epoch: epoch, Seq: first + i}})
	}
	return out
}

func TestHeadAfter(t *testing.T) {
	lineage := persistence.Lineage{{Epoch: 7, First: 1}}
	even := persistence.Head{Turn: 4, Last: persistence.Position{Epoch: 7, Seq: 4}, Lineage: lineage}
	stored := persistence.Head{
		Turn: 5, Uneven: true, Last: even.Last, Lineage: lineage,
		Alarm: persistence.Alarm{At: 9, Retry: 2}, Items: 1, Bytes: 3,
	}
	storage := persistence.NewStorage([]persistence.Item{{Key: "k", Value: []byte("value")}, {Key: "l"}})
	for name, test := range map[string]struct {
		from persistence.Head
		turn persistence.Turn
		want func(*persistence.Head)
	}{
		"first message": {persistence.Head{}, persistence.Turn{Records: run(7, 1, 1)}, func(h *persistence.Head) {
			*h = persistence.Head{Turn: 1, Last: persistence.Position{Epoch: 7, Seq: 1}, Lineage: lineage}
		}},
		"first turn without one": {persistence.Head{}, persistence.Turn{}, func(h *persistence.Head) {
			*h = persistence.Head{Turn: 1, Uneven: true}
		}},
		"message": {even, persistence.Turn{Records: run(7, 5, 1)}, func(h *persistence.Head) {
			h.Turn, h.Last.Seq = 5, 5
		}},
		"message with a key": {even, persistence.Turn{Records: run(7, 5, 1), Key: &persistence.KeyEntry{}}, func(h *persistence.Head) {
			h.Turn, h.Last.Seq = 5, 5
		}},
		"message of a new owner": {even, persistence.Turn{Records: run(9, 5, 1)}, func(h *persistence.Head) {
			h.Turn, h.Last = 5, persistence.Position{Epoch: 9, Seq: 5}
			h.Lineage = persistence.Lineage{{Epoch: 7, First: 1}, {Epoch: 9, First: 5}}
		}},
		"messages": {even, persistence.Turn{Records: run(7, 5, 3)}, func(h *persistence.Head) {
			h.Turn, h.Uneven, h.Last.Seq = 5, true, 7
		}},
		"nothing": {even, persistence.Turn{}, func(h *persistence.Head) {
			h.Turn, h.Uneven = 5, true
		}},
		"message and change": {even, persistence.Turn{Records: run(7, 5, 1), Change: &persistence.Change{}}, func(h *persistence.Head) {
			h.Turn, h.Uneven, h.Last.Seq, h.Items, h.Bytes = 5, true, 5, 2, 7
		}},
		"message after storage": {stored, persistence.Turn{Records: run(7, 5, 1)}, func(h *persistence.Head) {
			h.Turn, h.Last.Seq = 6, 5
		}},
		"change that leaves the alarm": {stored, persistence.Turn{Change: &persistence.Change{}}, func(h *persistence.Head) {
			h.Turn, h.Items, h.Bytes = 6, 2, 7
		}},
		"alarm": {stored, persistence.Turn{Change: &persistence.Change{Alarm: &persistence.Alarm{At: 8}}}, func(h *persistence.Head) {
			h.Turn, h.Items, h.Bytes, h.Alarm = 6, 2, 7, persistence.Alarm{At: 8}
		}},
		"no alarm any more": {stored, persistence.Turn{Change: &persistence.Change{Alarm: &persistence.Alarm{}}}, func(h *persistence.Head) {
			h.Turn, h.Items, h.Bytes, h.Alarm = 6, 2, 7, persistence.Alarm{}
		}},
	} {
		want := test.from
		test.want(&want)
		if got := test.from.After(&test.turn, storage); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}
