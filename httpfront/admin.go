package httpfront

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"net/netip"
	urlpath "path"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/parlor-sse/parlor/persistence"
)

// Admin answers operators: health, readiness, metrics, profiles, and the state of any room,
// whatever its kind. Its address must be reachable for operators only, because it asks nobody for a
// token, except for a backup, the sizes of all rooms, inspecting or deleting a room, a purge, and giving
// nodes up.
type Admin struct {
	server *Server
	mux    *http.ServeMux
	http   *http.Server
}

// NewAdmin returns the admin server of s, with the metrics of g; nil leaves out /metrics. It starts
// nothing.
//
// Requests are answered if their Host is an IP address, localhost, or one of the Config.Hosts of s.
// If that list is empty, every host is answered. GET /health and GET /ready are answered always. No
// answer has CORS headers.
func NewAdmin(s *Server, g prometheus.Gatherer) *Admin {
	mux := http.NewServeMux()
	a := &Admin{server: s, mux: mux}
	mux.HandleFunc("GET /health", adminJSON(func(*http.Request) ([]byte, error) { return s.status.health(), nil }))
	mux.HandleFunc("GET /ready", adminJSON(func(*http.Request) ([]byte, error) { return s.status.ready() }))
	if g != nil {
		mux.Handle("GET /metrics", promhttp.HandlerFor(g, promhttp.HandlerOpts{}))
	}
	mux.HandleFunc("GET /rooms/{room}", checkQuery(roomParams, adminJSON(a.room)))
	mux.HandleFunc("DELETE /rooms/{room}", checkQuery(roomParams, a.deleteRoom))
	mux.HandleFunc("GET /rooms/{room}/inspect", checkQuery(inspectParams, adminJSON(a.inspect)))
	stopping, stop := context.WithCancel(context.Background())
	mux.HandleFunc("GET /backup", checkQuery("", a.backup(stopping)))
	mux.HandleFunc("GET /usage", checkQuery("kind prefix", a.withStorage(stopping, a.usage)))
	mux.HandleFunc("POST /purge", checkQuery("", a.withStorage(stopping, a.purge)))
	mux.HandleFunc("GET /members/give-up", checkQuery("node", adminJSON(a.giveUp)))
	mux.HandleFunc("POST /members/give-up", checkQuery("node", adminJSON(a.giveUp)))
	mux.HandleFunc("GET /debug/pprof/", checkQuery(profileParams, pprof.Index))
	mux.Handle("GET /debug/pprof", http.RedirectHandler("/debug/pprof/", http.StatusPermanentRedirect))
	mux.HandleFunc("GET /debug/pprof/cmdline", pprof.Cmdline)
	mux.HandleFunc("GET /debug/pprof/profile", checkQuery(profileParams, pprof.Profile))
	mux.HandleFunc("GET /debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("POST /debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("GET /debug/pprof/trace", checkQuery(profileParams, pprof.Trace))
	a.http = &http.Server{
		Handler:           http.HandlerFunc(a.serve),
		ReadHeaderTimeout: s.cfg.HeadTimeout,
		IdleTimeout:       s.cfg.IdleTimeout,
		MaxHeaderBytes:    s.cfg.MaxHead,
		ErrorLog:          slog.NewLogLogger(s.log.Handler(), slog.LevelDebug),
	}
	a.http.RegisterOnShutdown(stop)
	return a
}

// Serve accepts connections from ln until Shutdown, which closes it. It returns nil after Shutdown,
// else the error that ended it.
func (a *Admin) Serve(ln net.Listener) error {
	if err := a.http.Serve(ln); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve admin %s: %w", ln.Addr(), err)
	}
	return nil
}

// Shutdown closes the listeners and waits for requests in progress until ctx ends. Then it closes
// their connections, such as that of a long profile.
func (a *Admin) Shutdown(ctx context.Context) error {
	if err := a.http.Shutdown(ctx); err != nil {
		return errors.Join(fmt.Errorf("shut down admin: %w", err), a.http.Close())
	}
	return nil
}

// serve checks the host and the path of a request, and passes it to the ServeMux.
func (a *Admin) serve(w http.ResponseWriter, r *http.Request) {
	path, clean := r.URL.Path, urlpath.Clean(r.URL.Path)
	get := r.Clone(r.Context())
	get.Method = http.MethodGet // the mux itself refuses a wrong method for a known path
	switch _, pattern := a.mux.Handler(get); {
	case path != "/health" && path != "/ready" && !a.server.hosts.allows(r.Host) && !isLocalName(r.Host):
		// DNS rebinding: a web page whose host name points to this address must not read the answers.
		refuseAdmin(w, errHost)
	case path != clean && path != strings.TrimSuffix(clean, "/")+"/":
		// The mux would redirect and repeat the query, which may contain a secret.
		refuseAdmin(w, errNotFound)
	case pattern == "" && path != "/purge":
		// People easily mistake this address for the public one.
		refuseAdmin(w, errNotFound.withMessage("This is the admin address, which has /health, /ready, /metrics, /rooms/NAME, /backup, /usage, /purge, /members/give-up and /debug/pprof/. "+
			"Everything else is at "+a.server.address()+"."))
	default:
		a.mux.ServeHTTP(w, r)
	}
}

// adminJSON returns a handler that answers with the result of a function.
func adminJSON(answer func(*http.Request) ([]byte, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, err := answer(r)
		if err != nil {
			refuseAdmin(w, err)
			return
		}
		writeAdmin(w, http.StatusOK, body)
	}
}

// isLocalName reports whether a Host is an IP address or localhost. DNS cannot point either of them
// elsewhere.
func isLocalName(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	if host == "localhost" {
		return true
	}
	if len(host) > 1 && host[0] == '[' && host[len(host)-1] == ']' {
		host = host[1 : len(host)-1]
	}
	_, err := netip.ParseAddr(host)
	return err == nil
}

func writeAdmin(w http.ResponseWriter, status int, body []byte) {
	h := w.Header()
	h.Set("Content-Type", typeJSON)
	h.Set("Cache-Control", cacheNever)
	h.Set(headerNosniff, "nosniff")
	w.WriteHeader(status)
	_, _ = w.Write(body)
}

// profileParams are the query parameters of profiles.
const profileParams = "seconds debug gc"

// checkQuery refuses a query with parameters that are misspelt or not in the list.
func checkQuery(names string, next http.HandlerFunc) http.HandlerFunc {
	known := parameters{allowed: strings.Fields(names)}
	return func(w http.ResponseWriter, r *http.Request) {
		q, err := parseQuery([]byte(r.URL.RawQuery))
		if err == nil {
			err = known.check(q)
		}
		if err != nil {
			refuseAdmin(w, err)
			return
		}
		next(w, r)
	}
}

// room describes a room. Unlike the public routes it also shows rooms of kinds that clients cannot
// reach.
func (a *Admin) room(r *http.Request) ([]byte, error) {
	rooms := a.server.rooms
	ctx, cancel := context.WithTimeout(r.Context(), rooms.timeout)
	defer cancel()
	room, err := a.roomOf(ctx, r)
	if err != nil {
		return nil, err
	}
	info, err := rooms.Info(ctx, room)
	if err != nil {
		return nil, err
	}
	return json.Marshal(info)
}

// roomOf returns the room that the request names.
func (a *Admin) roomOf(ctx context.Context, r *http.Request) (room persistence.RoomKey, err error) {
	q, err := parseQuery([]byte(r.URL.RawQuery))
	if err != nil {
		return room, err
	}
	kind, err := q.kind()
	if err != nil {
		return room, err
	}
	if room, err = roomKey(kind, r.PathValue("room")); err != nil {
		return room, err
	}
	return a.server.rooms.resolve(ctx, room)
}

func refuseAdmin(w http.ResponseWriter, err error) {
	r := refusalOf(err)
	if r.challenge != "" {
		w.Header().Set("WWW-Authenticate", r.challenge)
	}
	writeAdmin(w, r.status, r.json())
}
