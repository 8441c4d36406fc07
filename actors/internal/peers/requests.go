package peers

import (
	"cmp"
	"sync"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/cluster/remoting"
)

// Request sends a request to a room at a node. If the stream to the node ends before the answer,
// the answer is nil. A caller that no longer waits for the answer calls forget.
func (p *Peers) Request(node string, m *rpc.Request, answer func(*rpc.Answer)) (forget func()) {
	r := p.remote.To(node, roomService).Receiver().(*requestsOut)
	r.mu.Lock()
	ended := r.waiting == nil
	if !ended {
		r.last++
		r.waiting[r.last] = answer
	}
	number := r.last
	r.mu.Unlock()
	if ended || !r.stream.Send(encode(number, m)) {
		answer(nil)
	}
	return func() { r.take(number) }
}

func (p *Peers) openRequests(s *remoting.Stream) remoting.Receiver {
	if s.Opened() {
		return &requestsOut{peers: p, stream: s, waiting: make(map[uint64]func(*rpc.Answer))}
	}
	return &requestsIn{peers: p, stream: s}
}

// requestsOut are the requests from this node to rooms at another node.
type requestsOut struct {
	peers  *Peers
	stream *remoting.Stream

	mu      sync.Mutex
	last    uint64                       // guarded by mu; number of the newest request
	waiting map[uint64]func(*rpc.Answer) // guarded by mu; by request number; nil after the end
}

// take removes and returns the function that waits for an answer. It is nil if nobody waits.
func (r *requestsOut) take(number uint64) func(*rpc.Answer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	answer := r.waiting[number]
	delete(r.waiting, number)
	return answer
}

// Receive implements remoting.Receiver. It passes on an answer.
func (r *requestsOut) Receive(m remoting.Message) bool {
	callback := r.take(m.Number)
	if callback == nil {
		return false
	}
	answer := new(rpc.Answer)
	if !r.peers.decode(r.stream.Node(), m, answer) {
		answer = nil
	}
	callback(answer)
	return true
}

// Ended implements remoting.Receiver. All requests that still wait get the answer nil.
func (r *requestsOut) Ended() {
	r.mu.Lock()
	waiting := r.waiting
	r.waiting = nil
	r.mu.Unlock()
	for _, answer := range waiting {
		answer(nil)
	}
}

// requestsIn are the requests from another node to rooms here.
type requestsIn struct {
	peers  *Peers
	stream *remoting.Stream
}

// Receive implements remoting.Receiver.
func (r *requestsIn) Receive(m remoting.Message) bool {
	req := new(rpc.Request)
	if !r.peers.decode(r.stream.Node(), m, req) {
		return true
	}
	room, invalid := req.Room.Key(), error(nil)
	if req.GetFind() == nil && req.GetAskNode() == nil { // all other requests are for one room
		invalid = room.Validate()
	}
	if req.Kind == nil || invalid != nil {
		r.peers.ReportUndecoded(r.stream.Node(), cmp.Or(invalid, rpc.ErrUnknown))
		return true
	}
	r.peers.cfg.Request(room, req, func(a *rpc.Answer) { r.stream.Send(encode(m.Number, a)) })
	return true
}

// Ended implements remoting.Receiver. Answers that come later are dropped.
func (r *requestsIn) Ended() {}
