package httpfront

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"time"
	"unicode/utf8"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/persistence"
)

// inspectParams are the query parameters of GET /rooms/{room}/inspect.
const inspectParams = "kind prefix after limit"

// Refusals of a request to look into a room.
var (
	errNoInspecting = errNotFound.withMessage("This program's rooms can't be inspected.")
	errInspectCode  = errForbidden.withMessage("Looking into a room with code of its own needs a token that grants this, or the admin address: parlor room --admin URL.")
	errInspectEarly = errUnavailable.withMessage("Rooms can be inspected when all nodes of the cluster run this release.")
)

// Inspection is the answer to GET /rooms/{room}/inspect. See actors.Inspection.
type Inspection struct {
	actors.RoomInfo
	Replicas    []string            `json:"replicas"`
	Values      []InspectedValue    `json:"values"`
	MoreValues  bool                `json:"moreValues"`
	Alarms      []InspectedAlarm    `json:"alarms"`
	Work        []InspectedWork     `json:"work"`
	Held        int                 `json:"held"`
	Calls       int                 `json:"calls"`
	Subscribers []actors.Subscriber `json:"subscribers"`
}

// InspectedValue is a stored value. It has Text if it is UTF-8, and otherwise Base64.
type InspectedValue struct {
	Key    string `json:"key"`
	Text   string `json:"text,omitempty"`
	Base64 []byte `json:"base64,omitempty"`
}

// InspectedAlarm is an alarm that is set.
type InspectedAlarm struct {
	Name     string    `json:"name"`
	At       time.Time `json:"at"`
	Every    float64   `json:"everySeconds,omitempty"`
	Failures int       `json:"failures,omitempty"`
}

// InspectedWork is work beside the room that is not finished.
type InspectedWork struct {
	Name    string `json:"name"`
	Running bool   `json:"running"`
}

// inspect shows what a room has. The room's code is not asked, and may be all that protects its values
// on a server without tokens. So clients without a token can only look into rooms without code.
func (a *roomAPI) inspect(ctx context.Context, rq *request, room persistence.RoomKey) error {
	if rq.claims == nil && room.Kind != actors.DefaultKind {
		return errInspectCode
	}
	body, err := readInMemory(a.limits.guard, func() ([]byte, int, error) {
		body, err := a.rooms.inspect(ctx, room, rq.query)
		return body, len(body), err
	})
	if err == nil {
		rq.answerJSON(body)
	}
	return err
}

// inspect shows an operator what a room has. If the server verifies tokens, that needs the same token
// as a backup.
func (a *Admin) inspect(r *http.Request) ([]byte, error) {
	rooms := a.server.rooms
	if err := a.server.auth.authorizeOperator(r, "Looking into a room here"); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), rooms.timeout)
	defer cancel()
	room, err := a.roomOf(ctx, r)
	if err != nil {
		return nil, err
	}
	if !rooms.Reachable(room.Kind) { // private rooms have keys and tickets
		return nil, rooms.unknownKind(room.Kind)
	}
	q, err := parseQuery([]byte(r.URL.RawQuery))
	if err != nil {
		return nil, err
	}
	return rooms.inspect(ctx, room, q)
}

// inspect returns an Inspection as JSON, if Rooms has the method that an actors.System has for that.
func (rc *roomClient) inspect(ctx context.Context, room persistence.RoomKey, params query) ([]byte, error) {
	rooms, ok := rc.Rooms.(interface {
		Inspect(context.Context, persistence.RoomKey, actors.InspectOptions) (actors.Inspection, error)
	})
	if !ok {
		return nil, errNoInspecting
	}
	q := queryReader{query: params}
	options := actors.InspectOptions{Prefix: q.text("prefix"), After: q.text("after"), Limit: max(1, q.number("limit", pageMax, pageDefault))}
	if q.err != nil {
		return nil, q.err
	}
	in, err := rooms.Inspect(ctx, room, options)
	if errors.Is(err, actors.ErrNotUpgraded) {
		return nil, errInspectEarly
	} else if err != nil {
		return nil, err
	}
	return json.Marshal(inspectionOf(in))
}

func inspectionOf(in actors.Inspection) Inspection {
	out := Inspection{
		RoomInfo: in.RoomInfo, Replicas: append([]string{}, in.Replicas...), MoreValues: in.MoreValues, Held: in.Held, Calls: in.Calls,
		Values: []InspectedValue{}, Alarms: []InspectedAlarm{}, Work: []InspectedWork{},
		Subscribers: append([]actors.Subscriber{}, in.Subscribers[:min(len(in.Subscribers), maxListed)]...),
	}
	for _, it := range in.Values {
		if utf8.Valid(it.Value) {
			out.Values = append(out.Values, InspectedValue{Key: it.Key, Text: string(it.Value)})
		} else {
			out.Values = append(out.Values, InspectedValue{Key: it.Key, Base64: it.Value})
		}
	}
	for _, a := range in.Alarms {
		out.Alarms = append(out.Alarms, InspectedAlarm{Name: a.Name, At: a.At, Every: a.Every.Seconds(), Failures: a.RetryCount})
	}
	for _, w := range in.Work {
		out.Work = append(out.Work, InspectedWork(w))
	}
	return out
}

// awake returns a page of the rooms that are awake at this node or, if Rooms can list them, at all nodes.
func (rc *roomClient) awake(after string, limit int, cluster bool) ([]actors.RoomInfo, string) {
	all, ok := rc.Rooms.(interface {
		ClusterRooms(ctx context.Context, after string, limit int) ([]actors.RoomInfo, string)
	})
	if !ok || !cluster {
		return rc.Rooms.Rooms(after, limit)
	}
	ctx, cancel := rc.withTimeout(0)
	defer cancel()
	return all.ClusterRooms(ctx, after, limit)
}
