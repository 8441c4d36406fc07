package main

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/httpfront"
)

// api has the handlers of the program's own routes.
type api struct {
	users   *users
	service Service
}

// routes returns the program's own routes.
func routes(a *api) ([]httpfront.Route, error) {
	pages, err := pageRoutes()
	if err != nil {
		return nil, err
	}
	get, post := http.MethodGet, http.MethodPost
	return append(pages, []httpfront.Route{
		{Method: get, Pattern: "/api/sse/stream", About: "The stream of the token's user", Handler: httpfront.EventStream(a.stream)},
		{Method: post, Pattern: "/api/sse/subscribe", About: "Subscribe to topics", Handler: a.signedIn(a.subscribe)},
		{Method: post, Pattern: "/api/sse/unsubscribe", About: "Unsubscribe from topics", Handler: a.signedIn(a.unsubscribe)},
		{Method: post, Pattern: "/api/events", About: "Create an event and send it to the topic events", Handler: a.signedIn(a.createEvent)},
		{Method: get, Pattern: "/api/health", About: "Check the service, and count its clients", Handler: httpfront.HTTP(http.HandlerFunc(a.health))},
		{Method: post, Pattern: "/api/admin/announcement", About: "Send an announcement to all users", Handler: a.admins(a.announce)},
		{Method: post, Pattern: "/api/admin/notification", About: "Send a notification to one user", Handler: a.admins(a.notify)},
		{Method: get, Pattern: "/api/admin/stats", About: "The number of clients and topics", Handler: a.admins(a.stats)},
	}...), nil
}

// stream opens the stream of a user.
func (a *api) stream(r *httpfront.Request) (actors.SubscribeRequest, error) {
	now := time.Now()
	u, err := a.users.ofStream(r.Query(), r.Header, now)
	if err != nil {
		status, msg := unauthorized(err)
		return actors.SubscribeRequest{}, httpfront.Status(status, typeJSON, failureJSON(msg))
	}
	return a.service.AddClient(u, now)
}

// action handles the request of a user.
type action func(w http.ResponseWriter, r *http.Request, u user)

// signedIn returns a handler that requires a valid token.
func (a *api) signedIn(do action) httpfront.Handler {
	return httpfront.HTTP(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		u, err := a.users.ofRequest(r.URL.Query(), r.Header.Get, time.Now())
		if err != nil {
			status, msg := unauthorized(err)
			if status == http.StatusUnauthorized {
				w.Header().Set("WWW-Authenticate", "Bearer")
			}
			fail(w, status, msg)
			return
		}
		do(w, r, u)
	}))
}

// admins returns a handler that requires the token of an admin.
func (a *api) admins(do action) httpfront.Handler {
	return a.signedIn(func(w http.ResponseWriter, r *http.Request, u user) {
		if !u.admin {
			fail(w, http.StatusForbidden, "Admins only")
			return
		}
		do(w, r, u)
	})
}

func (a *api) subscribe(w http.ResponseWriter, r *http.Request, u user) {
	if topics, ok := topicsOf(w, r); ok {
		err := a.service.Subscribe(r.Context(), u.id, topics)
		answer(w, err, changed{true, "Subscribed to topics", topics})
	}
}

func (a *api) unsubscribe(w http.ResponseWriter, r *http.Request, u user) {
	if topics, ok := topicsOf(w, r); ok {
		err := a.service.Unsubscribe(r.Context(), u.id, topics)
		answer(w, err, changed{true, "Unsubscribed from topics", topics})
	}
}

// changed is the answer to a request to subscribe or unsubscribe.
type changed struct {
	Success bool     `json:"success"`
	Msg     string   `json:"msg"`
	Topics  []string `json:"topics"` // the topics of the request
}

// topicsOf returns the topics of a request. If it returns false, it has already answered with an
// error.
func topicsOf(w http.ResponseWriter, r *http.Request) ([]string, bool) {
	var body struct {
		Topics []string `json:"topics"`
	}
	if !read(w, r, &body, "Topics must be an array of strings") {
		return nil, false
	}
	if problem := checkTopics(body.Topics); problem != "" {
		fail(w, http.StatusBadRequest, problem)
		return nil, false
	}
	return body.Topics, true
}

// health reports whether the service works. It needs no token, because load balancers use it.
func (a *api) health(w http.ResponseWriter, r *http.Request) {
	type sse struct {
		TotalClients int `json:"totalClients"`
		TotalTopics  int `json:"totalTopics"`
	}
	type services struct {
		SSE *sse `json:"sse"`
	}
	health := struct {
		Status   string   `json:"status"`
		Services services `json:"services"`
	}{Status: "healthy"}
	status := http.StatusOK
	if stats, err := a.service.GetStats(r.Context()); err != nil {
		health.Status, status = "unhealthy", http.StatusServiceUnavailable
	} else {
		health.Services.SSE = &sse{stats.TotalClients, stats.TotalTopics}
	}
	write(w, status, health)
}

// maxText is the maximum length of a title or a message, in characters.
const maxText = 1000

const textRule = "must have 1 to 1000 characters"

// validText reports whether a title or a message is valid.
func validText(text string) bool {
	return strings.TrimSpace(text) != "" && utf8.RuneCountInString(text) <= maxText
}

// createEvent sends a new event to the topic "events". The answer repeats the request with a new
// id. The program does not store events: use a database for that.
func (a *api) createEvent(w http.ResponseWriter, r *http.Request, _ user) {
	const rule = "title must be a string, and date a string or a number"
	var event map[string]json.RawMessage
	if !read(w, r, &event, rule) {
		return
	}
	var title string
	if json.Unmarshal(event["title"], &title) != nil || !validDate(event["date"]) {
		fail(w, http.StatusBadRequest, rule)
		return
	}
	if !validText(title) {
		fail(w, http.StatusBadRequest, "The title "+textRule)
		return
	}
	id := newID()
	event["_id"] = toJSON(id)
	_, err := a.service.BroadcastToTopic(r.Context(), "events", "newEvent", struct {
		EventID string          `json:"eventId"`
		Title   string          `json:"title"`
		Date    json.RawMessage `json:"date,omitempty"`
	}{id, title, event["date"]})
	answer(w, err, struct {
		Success bool                       `json:"success"`
		Event   map[string]json.RawMessage `json:"event"`
	}{true, event})
}

// validDate reports whether the date of an event is valid: a string, a number of milliseconds,
// null, or missing.
func validDate(raw json.RawMessage) bool {
	if raw == nil {
		return true
	}
	var date any
	if json.Unmarshal(raw, &date) != nil {
		return false
	}
	switch date := date.(type) {
	case string:
		return utf8.RuneCountInString(date) <= maxText
	case float64, nil:
		return true
	}
	return false
}

// newID returns a random id of 24 hexadecimal digits.
func newID() string {
	var id [12]byte
	_, _ = rand.Read(id[:]) // never fails
	return hex.EncodeToString(id[:])
}

// delivered is the answer to a request that sends an event.
type delivered struct {
	Success bool `json:"success"`
	Clients int  `json:"clients"` // number of users who got it
}

// announce sends an announcement to all users.
func (a *api) announce(w http.ResponseWriter, r *http.Request, _ user) {
	var announcement struct {
		Message string `json:"message"`
	}
	if !read(w, r, &announcement, "message must be a string") {
		return
	}
	if !validText(announcement.Message) {
		fail(w, http.StatusBadRequest, "The message "+textRule)
		return
	}
	n, err := a.service.Broadcast(r.Context(), "announcement", announcement)
	answer(w, err, delivered{true, n})
}

// notification is a message for one user.
type notification struct {
	Text     string `json:"text"`
	Priority string `json:"priority"` // "low", "normal" or "high"
}

// notify sends a notification to one user.
func (a *api) notify(w http.ResponseWriter, r *http.Request, _ user) {
	var body struct {
		UserID string `json:"userId"`
		notification
	}
	if !read(w, r, &body, "userId, text and priority must be strings") {
		return
	}
	body.Priority = cmp.Or(body.Priority, "normal")
	switch {
	case !validUserID(body.UserID):
		fail(w, http.StatusBadRequest, "userId is not valid")
		return
	case !validText(body.Text):
		fail(w, http.StatusBadRequest, "The text "+textRule)
		return
	case body.Priority != "low" && body.Priority != "normal" && body.Priority != "high":
		fail(w, http.StatusBadRequest, "priority must be low, normal or high")
		return
	}
	n, err := a.service.SendToUser(r.Context(), body.UserID, "notification", body.notification)
	answer(w, err, delivered{true, n})
}

// stats answers with the service's statistics.
func (a *api) stats(w http.ResponseWriter, r *http.Request, _ user) {
	stats, err := a.service.GetStats(r.Context())
	answer(w, err, stats)
}
