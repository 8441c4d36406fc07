package actors_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"net/http"
	"strconv"
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/persistence"
)

// TestLongStreamOutlivesItsNodes appends to a durable stream that consists of many small parts, and
// reads it from all offsets, while each node in turn is killed and replaced by an empty one.
func TestLongStreamOutlivesItsNodes(t *testing.T) {
	// It runs alone, because its load would starve the clusters of other tests in this process.
	names := []string{"n1", "n2", "n3"}
	f := newClusterOf(t, func(c *actors.Config) { c.Kinds = []actors.Kind{durable.Limits{PartBytes: 4 << 10}.Kind()} }, names...)
	s := &longStream{f: f, random: rand.New(rand.NewPCG(3, 4)), offsets: map[string]int{durable.Start: 0}}
	s.send(http.MethodPut, nil)
	for _, name := range names {
		for range 60 {
			s.append()
		}
		f.kill(name)
		for range 20 {
			s.append()
		}
		s.check()
		delete(f.stores, name)
		f.start(name)
		f.Ring(names...)
	}
	s.check()
}

// longStream is a stream that the nodes of a cluster have.
type longStream struct {
	f       *testCluster
	random  *rand.Rand
	data    []byte         // what was appended
	offsets map[string]int // where each offset is in data
	seq     int
}

// send sends a request to the stream through any node, until it is answered.
func (s *longStream) send(method string, body []byte) actors.Reply {
	t := s.f.t
	t.Helper()
	h := http.Header{"Content-Type": {"text/plain"}}
	if method == http.MethodPost {
		h["Producer-Id"], h["Producer-Epoch"], h["Producer-Seq"] = []string{"p"}, []string{"0"}, []string{strconv.Itoa(s.seq)}
	}
	var reply actors.Reply
	s.f.Eventually(method+" is answered", func() (ok bool) {
		var err error
		reply, err = s.node().Call(ctx(t), actors.Call{Room: durable.StreamRoom("long"), Method: method, Target: "/", Header: h, Body: body})
		return err == nil && reply.Status < 300
	})
	return reply
}

// node returns one of the running nodes.
func (s *longStream) node() *testNode {
	running := s.f.Running()
	return s.f.nodes[running[s.random.IntN(len(running))]]
}

func (s *longStream) append() {
	line := bytes.Repeat([]byte{byte('a' + s.random.IntN(26))}, 1+s.random.IntN(2000))
	reply := s.send(http.MethodPost, line)
	s.seq++
	s.data = append(s.data, line...)
	s.offsets[reply.Header.Get(durable.HeaderNext)] = len(s.data)
}

// check reads the stream from its beginning, and from some other offsets.
func (s *longStream) check() {
	t := s.f.t
	t.Helper()
	starts := []string{durable.Start}
	for offset := range s.offsets { // in any order
		if starts = append(starts, offset); len(starts) == 20 {
			break
		}
	}
	for _, start := range starts {
		got, want := s.read(start), s.data[s.offsets[start]:]
		if !bytes.Equal(got, want) {
			t.Fatalf("from offset %s, the stream has %d bytes, and not the %d that were appended", start, len(got), len(want))
		}
	}
	rooms := 0
	err := s.f.stores[s.f.Running()[0]].Rooms(persistence.RoomKey{}, func(persistence.RoomKey, persistence.Position) bool {
		rooms++
		return true
	})
	if err != nil || rooms < len(s.data)/(12<<10) {
		t.Errorf("%d bytes are in %d rooms, %v", len(s.data), rooms, err)
	}
}

func (s *longStream) read(offset string) (all []byte) {
	t := s.f.t
	t.Helper()
	s.f.Eventually("the stream is read to its end", func() bool {
		p, err := durable.Read(ctx(t), s.node().Call, durable.StreamRoom("long"), offset)
		if _, refused := errors.AsType[*actors.Refusal](err); refused {
			t.Fatalf("read from %s: %v", offset, err)
		}
		if err != nil {
			return false
		}
		all, offset = append(all, p.Data...), p.To
		return p.UpToDate
	})
	return all
}
