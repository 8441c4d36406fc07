package durable

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// Config says what a subscription follows, and whom it wakes.
type Config struct {
	Type        string   `json:"type"` // Webhook or PullWake
	Pattern     Glob     `json:"pattern,omitempty"`
	Streams     []string `json:"streams,omitempty"` // paths, sorted
	Webhook     *Target  `json:"webhook,omitempty"`
	WakeStream  string   `json:"wake_stream,omitempty"`
	Lease       int64    `json:"lease_ttl_ms"`
	Description string   `json:"description,omitempty"`
}

// Target is where a webhook gets its requests.
type Target struct {
	URL string `json:"url"`
}

// Types of subscriptions.
const (
	Webhook  = "webhook"
	PullWake = "pull-wake"
)

// Limits of a subscription.
const (
	minLease       = 1000   // milliseconds
	maxLease       = 600000 // milliseconds
	defaultLease   = 30000  // milliseconds
	maxDescription = 4096   // bytes
	maxURL         = 2048   // bytes
	maxStreams     = 1000   // paths in one request
	maxID          = 255    // bytes of the id of a subscription or worker
)

var errOwnWakeStream = &Problem{http.StatusBadRequest, "INVALID_REQUEST", "A subscription can't follow its own wake_stream."}

// ParseConfig reads what a client wants. Local is true if the client runs on the server's machine, so
// that localhost means the same to both. Errors are a *Problem.
func ParseConfig(body []byte, local bool) (c Config, err error) {
	if err := decodeJSON(body, &c); err != nil {
		return c, invalid("The body is not the JSON of a subscription: %v.", err)
	}
	if c.Pattern = Glob(strings.Trim(string(c.Pattern), "/")); len(c.Pattern) > MaxPath {
		return c, invalid("pattern may have at most %d bytes.", MaxPath)
	}
	for segment := range strings.SplitSeq(string(c.Pattern), "/") {
		if strings.Contains(segment, "*") && segment != "*" && segment != "**" {
			return c, invalid("In a pattern, * and ** stand for whole segments of a path, so %q would match only itself.", segment)
		}
	}
	if c.Streams, err = parsePaths(c.Streams); err != nil {
		return c, err
	}
	c.Lease = cmp.Or(c.Lease, defaultLease)
	switch {
	case c.Pattern == "" && len(c.Streams) == 0:
		return c, invalid("pattern or streams is required.")
	case c.Lease < minLease || c.Lease > maxLease:
		return c, invalid("lease_ttl_ms has to be %d to %d.", minLease, maxLease)
	case len(c.Description) > maxDescription:
		return c, invalid("description may have at most %d bytes.", maxDescription)
	}
	switch c.Type {
	case Webhook:
		if c.WakeStream = ""; c.Webhook == nil || c.Webhook.URL == "" {
			return c, invalid("A subscription of type webhook needs webhook.url.")
		}
		return c, checkURL(c.Webhook.URL, local)
	case PullWake:
		c.Webhook = nil
		wake, err := parsePaths([]string{c.WakeStream})
		switch {
		case err != nil:
			return c, invalid("A subscription of type pull-wake needs wake_stream, the path of a stream.")
		case slices.Contains(c.Streams, wake[0]):
			return c, errOwnWakeStream
		}
		c.WakeStream = wake[0]
		return c, nil
	}
	return c, invalid("type has to be webhook or pull-wake.")
}

// ParseStreams reads the paths that a client wants to add to a subscription. Errors are a *Problem.
func ParseStreams(body []byte) ([]string, error) {
	var q struct{ Streams []string }
	if err := decodeJSON(body, &q); err != nil || len(q.Streams) == 0 {
		return nil, invalid(`The body has to be {"streams":["PATH", …]}.`)
	}
	return parsePaths(q.Streams)
}

// parsePaths returns paths as they are in URLs after the root of all streams, sorted and each once.
func parsePaths(list []string) ([]string, error) {
	if len(list) > maxStreams {
		return nil, invalid("One request may name at most %d streams.", maxStreams)
	}
	paths := make([]string, len(list))
	for i, path := range list {
		paths[i] = strings.TrimPrefix(path, "/")
		if paths[i] == "" || len(paths[i]) > MaxPath || Reserved(paths[i]) {
			return nil, invalid("The path of a stream has 1 to %d bytes, and does not begin with __ds/.", MaxPath)
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths), nil
}

// Reserved reports whether a path is not that of a stream, but part of the protocol.
func Reserved(path string) bool { return path == "__ds" || strings.HasPrefix(path, "__ds/") }

// hash identifies the configuration.
func (c Config) hash() string {
	text, _ := json.Marshal(c) // text and numbers can always be converted
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:])
}

// checkURL refuses a webhook that the server must not call. The addresses of a host name are
// checked when the server connects.
func checkURL(text string, local bool) error {
	problem := func(why string) error {
		return &Problem{Status: http.StatusBadRequest, Code: "WEBHOOK_URL_REJECTED", Message: why}
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || len(text) > maxURL {
		return problem(fmt.Sprintf("webhook.url is not a URL of at most %d bytes.", maxURL))
	}
	host := strings.ToLower(u.Hostname())
	address, err := netip.ParseAddr(host)
	onMachine := host == "localhost" || err == nil && address.Is4() && address.IsLoopback()
	switch {
	case u.Scheme == "http" && onMachine && local:
		return nil
	case u.Scheme == "http" && onMachine:
		return problem("A webhook on localhost is only possible for clients on the machine of the server.")
	case u.Scheme != "https":
		return problem("webhook.url has to begin with https://. Only on localhost it may begin with http://.")
	case host == "localhost" || err == nil && !public(address.Unmap()):
		return problem("webhook.url has an address that is not public.")
	}
	return nil
}

// notPublic are networks that package netip does not know as private or local.
var notPublic = func() (all []netip.Prefix) {
	for _, text := range []string{
		"0.0.0.0/8", "100.64.0.0/10", "192.0.0.0/24", "192.0.2.0/24", "192.88.99.0/24", "198.18.0.0/15", "198.51.100.0/24", "203.0.113.0/24", "240.0.0.0/4",
		"::/96", "64:ff9b::/96", "64:ff9b:1::/48", "100::/64", "2001::/23", "2001:db8::/32", "2002::/16", "fec0::/10",
	} {
		all = append(all, netip.MustParsePrefix(text))
	}
	return all
}()

// public reports whether an address is one of the internet, and not of this machine, its networks or
// its provider. IPv6 addresses that contain an IPv4 address do not count as public.
func public(a netip.Addr) bool {
	return a.IsGlobalUnicast() && !a.IsPrivate() && a.Zone() == "" &&
		!slices.ContainsFunc(notPublic, func(p netip.Prefix) bool { return p.Contains(a) })
}
