package httpfront

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"github.com/valyala/fasthttp"
)

// Query parameters of the routes. A token or a ticket may also be in any query; credentials checks
// those.
const (
	streamParams    = "room kind lastEventId replay format client presence ttl heartbeat token ticket"
	broadcastParams = "room kind event client user"
	ticketParams    = "room kind " + paramStream
	roomParams      = "kind"
	roomListParams  = "after limit cluster"

	streamListParams = "prefix " + roomListParams
)

// synonyms are other names for parameters, in the form of plainName. Other servers and client
// libraries use them.
var synonyms = invert(map[string]string{
	"room": "channel channels channelid chat chatid chatroom conversation conversationid group groupid " +
		"roomid roomids roomname topic topics topicid",
	"client":      "clientid clientids clientname recipient target",
	"user":        "userid userids username",
	"event":       "eventname eventtype",
	"lastEventId": "eventid lastid lastmessageid messageid since offset cursor",
	"replay":      "history backlog",
	"token":       "accesstoken authtoken jwt",
})

// roomSynonyms mean a room only if the query does not name one already.
var roomSynonyms = invert(map[string]string{
	"room": "id name stream streams streamid thread threadid feed subscribe subscription subject destination to",
})

// invert returns the map from each word to its name.
func invert(names map[string]string) map[string]string {
	all := make(map[string]string)
	for name, words := range names {
		for word := range strings.FieldsSeq(words) {
			all[word] = name
		}
	}
	return all
}

// headers says which header to send instead of a parameter, for requests that publish or change
// something. Queries of streams are not checked for these: proxies may use them.
var headers = map[string]string{
	"token":          "send the header Authorization: Bearer and the token",
	"auth":           "send the header Authorization: Bearer and the token",
	"authorization":  "send the header Authorization: Bearer and the token",
	"ticket":         "send the header Authorization: Bearer and a token",
	"idempotencykey": "send the header Idempotency-Key",
}

// parameters are the query parameters that one method of a path allows. The zero value allows all,
// because the query has no effect or is for a program's or a room's code.
type parameters struct {
	allowed []string
	strict  bool // refuse unknown parameters, because the request publishes or changes something
}

func parametersOf(r route) parameters {
	if r.query == "" {
		return parameters{}
	}
	return parameters{allowed: strings.Fields(r.query), strict: r.method != fasthttp.MethodGet}
}

// check refuses a query that probably means something else. A misspelt parameter, or one that is
// empty because a variable was, must not send a message to the default room or to all clients. For
// GET, unknown names that resemble no parameter are allowed, since clients and caches add them.
func (ps parameters) check(q query) error {
	if ps.allowed == nil {
		return nil
	}
	for _, p := range q {
		switch {
		case slices.Contains(ps.allowed, p.key):
			if err := ps.checkValue(p); err != nil {
				return err
			}
		case isCredentialParam(p.key), isLastEventID(p.key) && slices.Contains(ps.allowed, paramLastEventID):
		default:
			if meant := ps.meant(p.key, q); meant != "" || ps.strict && !isCommonExtra(p.key) {
				return ps.unknown(p.key, meant)
			}
		}
	}
	return nil
}

// checkValue refuses a value that is the text of an unset variable, and one that seems to have
// several rooms.
func (ps parameters) checkValue(p param) error {
	all := emptyMeans(p.key, ps.strict)
	switch {
	case p.value == "" && all != "":
		return paramRefused(p.key, "must not be empty. Leave it out for "+all)
	case isUnset(p.value) && slices.Contains([]string{"room", "client", "user", paramStream}, p.key):
		return paramRefused(p.key, "is "+p.value+": the variable in your program probably has no value")
	case p.key == "room" && strings.Contains(p.value, ",") && !strings.Contains(p.value, " "):
		r := errRoom
		r.message = "The parameter room has the name of one room. Write a comma in a name as ~2C."
		if !ps.strict {
			r.message += " For several rooms write room=A&room=B."
		}
		return r
	}
	return nil
}

// isUnset reports whether a text is how JavaScript or Python prints a variable without a value. All
// clients with this mistake would use the same room.
func isUnset(value string) bool {
	return value == "undefined" || value == "null" || value == "NaN" || value == "None"
}

// emptyMeans says what a request means without the parameter. It returns "" for a parameter that
// may be empty.
func emptyMeans(key string, publish bool) string {
	switch {
	case key == "room":
		return "the room global"
	case key == "client" && publish:
		return "all clients"
	case key == "user" && publish:
		return "all users"
	}
	return ""
}

// meant returns the parameter that the client probably meant by key, or "".
func (ps parameters) meant(key string, q query) string {
	plain := plainName(key)
	if name := synonyms[plain]; name != "" {
		return name
	}
	if name := roomSynonyms[plain]; slices.Contains(ps.allowed, name) && !q.has(name) {
		return name
	}
	if name := ps.misspelt(key); name != "" {
		return name
	}
	for _, name := range allParameters {
		if plain == strings.ToLower(name) {
			return name
		}
	}
	return ""
}

// misspelt returns the allowed parameter that differs from key only by its spelling, or "".
func (ps parameters) misspelt(key string) string {
	plain := plainName(key)
	for _, name := range ps.allowed {
		if lower := strings.ToLower(name); name != key && (plain == lower || isTypo(plain, lower)) {
			return name
		}
	}
	return ""
}

// paramStream is the query parameter with the path of a durable stream.
const paramStream = "stream"

// allParameters are the parameters of all routes. paramStream is not among them, because many mean a
// room by it.
var allParameters = func() []string {
	all := strings.Fields(strings.Join([]string{streamParams, broadcastParams, roomParams, roomListParams}, " "))
	slices.Sort(all)
	return slices.Compact(all)
}()

// unknown refuses a parameter and suggests what to write instead.
func (ps parameters) unknown(key, meant string) error {
	name, _, brackets := strings.Cut(key, "[")
	if brackets {
		name += "[]"
	}
	message := "The query has an unknown parameter"
	if len(name) < 32 && (meant != "" || strings.Trim(strings.ToLower(name), "abcdefghijklmnopqrstuvwxyz-_[]") == "") { // so short and simple that it is no secret
		message = "The parameter " + name + " is unknown"
	}
	switch {
	case meant == "user" && slices.Contains(ps.allowed, "token"):
		message += ": the token says to which user a stream belongs"
	case ps.strict && headers[cmp.Or(meant, plainName(key))] != "":
		message += ": " + headers[cmp.Or(meant, plainName(key))]
	case !slices.Contains(ps.allowed, meant):
		message += ": this route has the parameters " + strings.Join(ps.allowed, ", ")
	case brackets:
		message += ": write " + meant + " without brackets, once for each value"
	default:
		message += ": write " + meant
	}
	return refusal{status: 400, code: "invalid_parameter", message: message + "."}
}

// plainName returns a name in lower case with letters and digits only. It cuts off brackets, which
// some libraries add for lists, and the rest of an "&amp;" at the beginning.
func plainName(key string) string {
	key, _, _ = strings.Cut(strings.TrimPrefix(key, "amp;"), "[")
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return r
		}
		return -1
	}, strings.ToLower(key))
}

// isTypo reports whether two names differ by one typing error: a missing, additional or wrong
// letter, or two letters in the wrong order.
func isTypo(a, b string) bool {
	if len(a) < 3 || len(b) < 4 {
		return false
	}
	if a[0] != b[0] {
		return a == b[1:]
	}
	for len(a) > 0 && len(b) > 0 && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for len(a) > 0 && len(b) > 0 && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return len(a) <= 1 && len(b) <= 1 || len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0]
}

// isCommonExtra reports whether clients and gateways often add this parameter to URLs: against
// caches, to count visitors, to trace requests, or as an API key.
func isCommonExtra(key string) bool {
	plain := plainName(key)
	return strings.HasPrefix(key, "_") || strings.HasPrefix(plain, "utm") || strings.HasSuffix(plain, "clid") || slices.Contains(commonExtras, plain)
}

var commonExtras = append(strings.Fields("t ts time timestamp now date v ver version rev rnd rand random nonce cb cache nocache cachebust "+
	"cachebuster bust debug lang locale ref source apikey apiversion subscriptionkey requestid traceid correlationid"), "")

// paramLastEventID is the query parameter with the id of the last event that the client has.
const paramLastEventID = "lastEventId"

// isLastEventID reports whether a parameter is paramLastEventID or the header's name, in any
// spelling. This is safe, because the parameter grants no rights.
func isLastEventID(key string) bool { return plainName(key) == "lasteventid" }
