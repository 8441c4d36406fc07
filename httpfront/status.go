package httpfront

import (
	"encoding/json"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/parlor-sse/parlor/actors"
)

// timeFormat is RFC 3339 in UTC with milliseconds.
const timeFormat = "2006-01-02T15:04:05.000Z"

// appendTime appends a time as a JSON string.
func appendTime(dst []byte, t time.Time) []byte {
	dst = append(dst, '"')
	dst = t.UTC().AppendFormat(dst, timeFormat)
	return append(dst, '"')
}

// statusAPI answers the requests about the node itself.
type statusAPI struct {
	// Static after New.
	cfg     *Config
	rooms   Rooms
	started time.Time
	index   []byte // the answer to GET / without the timestamp at its end

	notReady atomic.Pointer[string] // why GET /ready answers 503; nil if it does not
}

// newIndex lists the routes that have a description, by path. The second and later methods of a
// path are listed by method and path.
func newIndex(version string, table []route) []byte {
	out := appendString([]byte(`{"name":"Parlor","version":`), version)
	out = append(out, `,"endpoints":{`...)
	seen := make(map[string]bool)
	for _, r := range table {
		if r.about == "" {
			continue
		}
		if len(seen) > 0 {
			out = append(out, ',')
		}
		name := r.pattern
		if seen[name] {
			name = r.method + " " + name
		}
		seen[name] = true
		out = append(appendString(out, name), `:{"method":`...)
		out = append(appendString(out, r.method), `,"description":`...)
		out = append(appendString(out, r.about), `,"contentType":`...)
		out = appendString(out, r.answers)
		if r.query != "" {
			out = append(out, `,"parameters":["`...)
			out = append(append(out, strings.ReplaceAll(r.query, " ", `","`)...), `"]`...)
		}
		out = append(out, '}')
	}
	return append(out, `},"timestamp":`...)
}

// root answers browsers with the console, and others with the list of routes.
func (s *statusAPI) root(rq *request) error {
	rq.ctx.Response.Header.Add(fasthttp.HeaderVary, fasthttp.HeaderAccept)
	if acceptsHTML(joinedHeader(rq.ctx, fasthttp.HeaderAccept)) {
		rq.answerFile(typeHTML, consolePolicy, consolePage)
		return nil
	}
	body := append(make([]byte, 0, len(s.index)+32), s.index...)
	rq.answerJSON(append(appendTime(body, time.Now()), '}'))
	return nil
}

// members answers with the current ring.
func (s *statusAPI) members(rq *request) error {
	ring := s.rooms.Members()
	if ring.Members == nil {
		ring.Members = []actors.MemberInfo{}
	}
	return rq.answer(ring)
}

// answerHealth answers 200 whenever the server can answer at all.
func (s *statusAPI) answerHealth(rq *request) error {
	rq.answerJSON(s.health())
	return nil
}

func (s *statusAPI) health() []byte {
	stats := s.rooms.Stats()
	out := appendString([]byte(`{"status":"ok","version":`), s.cfg.Version)
	out = appendString(append(out, `,"node":`...), s.cfg.Node)
	out = append(out, `,"uptimeSeconds":`...)
	out = strconv.AppendFloat(out, time.Since(s.started).Seconds(), 'f', 3, 64)
	out = strconv.AppendInt(append(out, `,"stats":{"streams":`...), int64(stats.Streams), 10)
	out = strconv.AppendInt(append(out, `,"rooms":`...), int64(stats.Rooms), 10)
	out = strconv.AppendInt(append(out, `,"outlets":`...), int64(stats.Outlets), 10)
	return append(s.appendSinks(append(out, '}')), '}')
}

// KafkaStatus is the state of a node's connections to Kafka, for GET /kafka/status.
type KafkaStatus struct {
	Producer    bool // the broker accepts messages at the moment
	Consumer    bool // records can be fetched at the moment
	Aggregation any  // the program's summary of the records, sent as JSON; may be nil
}

// kafkaStatus answers whether Kafka can be reached. Without Config.Kafka it cannot.
func (s *statusAPI) kafkaStatus(rq *request) error {
	var status KafkaStatus
	if s.cfg.Kafka != nil {
		status = s.cfg.Kafka()
	}
	if status.Aggregation == nil {
		status.Aggregation = struct{}{}
	}
	type producer struct {
		Connected bool `json:"connected"`
	}
	type consumer struct {
		Connected          bool `json:"connected"`
		CurrentAggregation any  `json:"currentAggregation"`
	}
	return rq.answer(struct {
		Producer producer `json:"producer"`
		Consumer consumer `json:"consumer"`
	}{producer{status.Producer}, consumer{status.Consumer, status.Aggregation}})
}

// ready returns the answer to GET /ready, or a refusal while load balancers should send nothing to this
// node. The answer also shows how many messages wait for Kafka or a webhook. A failure of these sinks
// does not make the node unready, because clients can publish without them.
func (s *statusAPI) ready() ([]byte, error) {
	if why := s.notReady.Load(); why != nil {
		return nil, errNotReady.withMessage(*why)
	}
	return append(s.appendSinks([]byte(`{"status":"ready"`)), '}'), nil
}

func (s *statusAPI) answerReady(rq *request) error {
	body, err := s.ready()
	if err == nil {
		rq.answerJSON(body)
	}
	return err
}

// appendSinks appends the state of the deliveries to other systems, if there are any.
func (s *statusAPI) appendSinks(dst []byte) []byte {
	sinks := s.rooms.Sinks()
	list, err := json.Marshal(sinks)
	if err != nil || len(sinks) == 0 { // names and numbers can always be marshalled
		return dst
	}
	return append(append(dst, `,"sinks":`...), list...)
}
