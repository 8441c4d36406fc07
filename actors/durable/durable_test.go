package durable_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/actorstest"
	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/persistence"
)

// node runs streams.
type node struct {
	*actorstest.Node
	t *testing.T
}

func open(t *testing.T) node { return node{actorstest.Open(t, durable.Kind()), t} }

func room(path string) persistence.RoomKey {
	return persistence.RoomKey{Kind: durable.KindName, Name: actors.RoomFor(path)}
}

// do sends a request to a stream. The header is a list of names and values.
func (n node) do(method, path string, body []byte, header ...string) actors.Reply {
	n.t.Helper()
	h := make(http.Header)
	for i := 0; i < len(header); i += 2 {
		h.Set(header[i], header[i+1])
	}
	reply, err := n.Call(context.Background(), actors.Call{Room: room(path), Method: method, Target: "/", Header: h, Body: body})
	if no, ok := errors.AsType[*actors.Refusal](err); ok {
		return actors.Reply{Status: no.Status}
	}
	if err != nil {
		n.t.Fatalf("%s %s: %v", method, path, err)
	}
	return reply
}

// want is do for a request that has to get this status.
func (n node) want(status int, method, path string, body []byte, header ...string) actors.Reply {
	n.t.Helper()
	reply := n.do(method, path, body, header...)
	if reply.Status != status {
		n.t.Fatalf("%s %s is answered with %d, want %d: %s", method, path, reply.Status, status, reply.Body)
	}
	return reply
}

// read returns all data of a stream from an offset on, and the offsets between its pieces.
func (n node) read(path, offset string) (data []byte, offsets []string) {
	n.t.Helper()
	for {
		p, err := durable.Read(context.Background(), n.Call, room(path), offset)
		if err != nil {
			n.t.Fatalf("read %s from %s: %v", path, offset, err)
		}
		data, offsets, offset = append(data, p.Data...), append(offsets, p.To), p.To
		if p.UpToDate {
			return data, offsets
		}
		if len(p.Data) == 0 {
			n.t.Fatalf("read %s from %s: no data, but it goes on", path, offset)
		}
	}
}

const octets = "application/octet-stream"

// TestLongStream appends more than a room has in memory. Old data moves to other rooms, and readers
// notice nothing of it. Forks outlive the stream, and at the end nothing is left of either.
func TestLongStream(t *testing.T) {
	t.Parallel()
	n := open(t)
	random := rand.NewChaCha8([32]byte{7})
	n.want(http.StatusCreated, "PUT", "long", nil, "Content-Type", octets)
	var all []byte
	for range 40 {
		part := make([]byte, 1+random.Uint64()%900_000)
		_, _ = random.Read(part) // never fails
		n.want(http.StatusNoContent, "POST", "long", part, "Content-Type", octets)
		all = append(all, part...)
	}
	stored := func(key persistence.RoomKey) int {
		info, err := n.Info(context.Background(), key)
		if err != nil {
			t.Fatal(err)
		}
		return info.StoredBytes
	}
	wait.Until(t, "the room has moved old data away", func() bool { return stored(room("long")) < 6<<20 })
	rooms := map[string]bool{room("long").Name: true, room("fork").Name: true}
	for _, part := range n.Room(durable.KindName, room("long").Name).Stored() {
		var other struct{ Room string }
		if json.Unmarshal([]byte(part), &other) == nil && other.Room != "" {
			rooms[other.Room] = true
		}
	}
	if len(rooms) < 3 {
		t.Errorf("the data is in %d rooms", len(rooms)-1)
	}
	got, offsets := n.read("long", durable.Start)
	if !bytes.Equal(got, all) {
		t.Fatalf("the stream has %d bytes, want the %d that were appended", len(got), len(all))
	}
	for _, offset := range offsets {
		tail, _ := n.read("long", offset)
		if !bytes.HasSuffix(all, tail) {
			t.Errorf("from %s on, the stream has other data", offset)
		}
	}
	n.want(http.StatusCreated, "PUT", "fork", []byte("!"), "Stream-Forked-From", "/v1/stream/long", durable.HeaderForkedRoom, room("long").Name)
	all = append(all, '!')
	for range 8 { // the fork moves data away, too
		part := make([]byte, 800_000)
		_, _ = random.Read(part)
		n.want(http.StatusNoContent, "POST", "fork", part, "Content-Type", octets)
		all = append(all, part...)
	}
	wait.Until(t, "the fork has moved data away", func() bool { return stored(room("fork")) < 6<<20 })
	n.want(http.StatusBadRequest, "PUT", "not a fork", []byte("x"), "Stream-Forked-From", "/v1/stream/long", durable.HeaderForkedRoom, room("long").Name,
		"Stream-Fork-Offset", "9999999999999999_0000000000000001")
	n.want(http.StatusNoContent, "DELETE", "long", nil)
	n.want(http.StatusGone, "HEAD", "long", nil)
	if got, _ := n.read("fork", durable.Start); !bytes.Equal(got, all) {
		t.Errorf("the fork has %d bytes, want %d", len(got), len(all))
	}
	n.want(http.StatusNoContent, "DELETE", "fork", nil)
	wait.Until(t, "everything is erased", func() bool {
		for name := range rooms {
			if len(n.Room(durable.KindName, name).Stored()) > 0 {
				return false
			}
		}
		return true
	})
	n.want(http.StatusNotFound, "HEAD", "long", nil)
}

// TestFailedFork checks that a fork which was refused does not keep the data of a deleted stream.
func TestFailedFork(t *testing.T) {
	n := open(t)
	n.want(http.StatusCreated, "PUT", "a", []byte(`{"n":1}`), "Content-Type", "application/json")
	n.want(http.StatusBadRequest, "PUT", "b", []byte(`{`), "Stream-Forked-From", "/v1/stream/a", durable.HeaderForkedRoom, room("a").Name)
	n.want(http.StatusNotFound, "HEAD", "b", nil)
	n.want(http.StatusNoContent, "DELETE", "a", nil)
	wait.Until(t, "the stream is erased", func() bool { return n.do("HEAD", "a", nil).Status == http.StatusNotFound })
}

// TestForkAgain deletes a fork and at once creates it again. The first one must not take the data of
// the second with it.
func TestForkAgain(t *testing.T) {
	n := open(t)
	create := func() {
		n.want(http.StatusCreated, "PUT", "b", nil, "Stream-Forked-From", "/v1/stream/a", durable.HeaderForkedRoom, room("a").Name)
	}
	for i := range 50 {
		n.want(http.StatusCreated, "PUT", "a", []byte("text"), "Content-Type", octets)
		create()
		n.want(http.StatusNoContent, "DELETE", "b", nil)
		create()
		n.want(http.StatusNoContent, "DELETE", "a", nil)
		wait.Until(t, "the first fork is forgotten", func() bool {
			return len(n.Room(durable.KindName, room("b").Name).Stored()) == 2 // the state, and where the data is
		})
		if got, _ := n.read("b", durable.Start); string(got) != "text" {
			t.Fatalf("try %d: the fork has %q", i, got)
		}
		n.want(http.StatusNoContent, "DELETE", "b", nil)
		wait.Until(t, "the stream is erased", func() bool { return n.do("HEAD", "a", nil).Status == http.StatusNotFound })
	}
}

// TestRefusedProducer repeats a request that was refused for another reason than its number. It must
// not count as done.
func TestRefusedProducer(t *testing.T) {
	n := open(t)
	n.want(http.StatusCreated, "PUT", "a", nil, "Content-Type", octets)
	n.want(http.StatusNoContent, "POST", "a", []byte("1"), "Content-Type", octets, "Stream-Seq", "5")
	producer := []string{"Content-Type", octets, "Producer-Id", "p", "Producer-Epoch", "0", "Producer-Seq", "0", "Stream-Seq"}
	n.want(http.StatusConflict, "POST", "a", []byte("2"), append(producer, "4")...)
	n.want(http.StatusOK, "POST", "a", []byte("2"), append(producer, "6")...)
	if got, _ := n.read("a", durable.Start); string(got) != "12" {
		t.Errorf("the stream has %q", got)
	}
}

// TestAgainstModel appends to a stream of JSON messages and its forks at random, and compares them
// with lists of messages.
func TestAgainstModel(t *testing.T) {
	n := open(t)
	random := rand.New(rand.NewPCG(1, 2))
	type model struct {
		path     string
		messages []string
		offsets  map[string]int // to how many messages are before it
	}
	n.want(http.StatusCreated, "PUT", "s0", nil, "Content-Type", "application/json")
	streams := []*model{{path: "s0", offsets: map[string]int{}}}
	for i := range 400 {
		s := streams[random.IntN(len(streams))]
		if random.IntN(20) > 0 {
			var batch []string
			for j := range 1 + random.IntN(4) {
				batch = append(batch, fmt.Sprintf(`{"n":"%d, [%d]"}`, i, j))
			}
			body := "[" + join(batch) + "]"
			reply := n.want(http.StatusNoContent, "POST", s.path, []byte(body), "Content-Type", "application/json")
			s.messages = append(s.messages, batch...)
			s.offsets[reply.Header.Get(durable.HeaderNext)] = len(s.messages)
			continue
		}
		fork := &model{path: fmt.Sprintf("s%d", len(streams)), offsets: map[string]int{}}
		header := []string{"Stream-Forked-From", "/v1/stream/" + s.path, durable.HeaderForkedRoom, room(s.path).Name}
		fork.messages = append(fork.messages, s.messages...)
		for offset, before := range s.offsets { // any one
			fork.messages = fork.messages[:before:before]
			header = append(header, "Stream-Fork-Offset", offset)
			if before < len(s.messages) {
				fork.messages = append(fork.messages, s.messages[before])
				header = append(header, "Stream-Fork-Sub-Offset", "1")
			}
			break
		}
		n.want(http.StatusCreated, "PUT", fork.path, nil, header...)
		streams = append(streams, fork)
	}
	for _, s := range streams {
		s.offsets[durable.Start] = 0
		for offset, before := range s.offsets {
			p, err := durable.Read(context.Background(), n.Call, room(s.path), offset)
			if err != nil {
				t.Fatal(err)
			}
			var got []json.RawMessage
			if err := json.Unmarshal(p.Body(), &got); err != nil {
				t.Fatalf("%s from %s: %v", s.path, offset, err)
			}
			if want := "[" + join(s.messages[before:]) + "]"; string(p.Body()) != want {
				t.Fatalf("%s from %s has\n%s\nwant\n%s", s.path, offset, p.Body(), want)
			}
		}
	}
}

func join(messages []string) string {
	var b bytes.Buffer
	for i, m := range messages {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString(m)
	}
	return b.String()
}

// TestCursor checks that a cursor is greater than that of the client.
func TestCursor(t *testing.T) {
	for _, last := range []string{durable.Cursor(""), "0", "999999999999"} {
		had, _ := strconv.Atoi(last)
		if next, err := strconv.Atoi(durable.Cursor(last)); err != nil || next <= had {
			t.Errorf("after %s comes %d, %v", last, next, err)
		}
	}
	for _, last := range []string{"x", "-1", "9223372036854775807"} {
		if next := durable.Cursor(last); next != durable.Cursor("") {
			t.Errorf("after %s comes %s", last, next)
		}
	}
}
