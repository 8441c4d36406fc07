package httpfront

import (
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"golang.org/x/net/idna"
)

// anySubdomain begins the host of an origin that matches all subdomains of a name.
const anySubdomain = "*."

// ParseOrigin returns an origin in the form that browsers send: in lower case, without the default
// port, without a slash or dot at the end, and with the name in Punycode. "*" matches every origin,
// and https://*.example.com all subdomains of example.com, but not example.com itself. The error
// quotes the text and continues with what is wrong, so a setting's name can stand before it.
func ParseOrigin(text string) (string, error) {
	if text == anyOrigin {
		return text, nil
	}
	if text == "null" {
		return "", errors.New(`"null" can't be allowed: it is the origin of every sandboxed page`)
	}
	scheme, rest, found := strings.Cut(text, "://")
	scheme = strings.ToLower(scheme)
	if !found || !consistsOf(scheme, "+-.") {
		return "", fmt.Errorf("%q is not an origin such as https://example.com", text)
	}
	rest, path, _ := strings.Cut(rest, "/")
	if path != "" {
		if short, err := ParseOrigin(scheme + "://" + rest); err == nil {
			return "", fmt.Errorf("%q has a path, which an origin does not have: write %s", text, short)
		}
		return "", fmt.Errorf("%q is not one origin such as https://example.com", text)
	}
	if scheme != "http" && scheme != "https" { // of an application or an extension
		if rest == "" || strings.ContainsFunc(rest, func(r rune) bool { return r <= ' ' || r >= 0x7f || strings.ContainsRune(`?#@*"'\`, r) }) {
			return "", fmt.Errorf("%q is not an origin such as https://example.com", text)
		}
		return scheme + "://" + strings.ToLower(rest), nil
	}
	rest, subdomains := strings.CutPrefix(rest, anySubdomain)
	host, port, err := canonicalHost(rest)
	if err != nil {
		return "", fmt.Errorf("%q %w", text, err)
	}
	if subdomains {
		if isAddress(host) {
			return "", fmt.Errorf("%q stands for subdomains, which an IP address does not have", text)
		}
		host = anySubdomain + host
	}
	if port == "" || scheme == "http" && port == "80" || scheme == "https" && port == "443" {
		return scheme + "://" + host, nil
	}
	return scheme + "://" + host + ":" + port, nil
}

// ParseHost returns a host in the form that browsers send in the header Host: in lower case,
// without a dot at the end, without the port 80 or 443, with the name in Punycode and an IPv6
// address in brackets. The error quotes the text and continues with what is wrong, so a setting's
// name can stand before it.
func ParseHost(text string) (string, error) {
	if scheme, host, found := strings.Cut(text, "://"); found && scheme != "" {
		host, _, _ = strings.Cut(host, "/")
		return "", fmt.Errorf("%q is a URL: write only the host, %s", text, host)
	}
	host, port, err := canonicalHost(text)
	switch {
	case err != nil:
		return "", fmt.Errorf("%q %w", text, err)
	case port == "" || port == "80" || port == "443":
		return host, nil
	}
	return host + ":" + port, nil
}

// canonicalHost splits HOST or HOST:PORT and returns both as browsers write them. The text has to
// stand before the error's message.
func canonicalHost(text string) (host, port string, err error) {
	host, port, err = splitPort(text)
	if err != nil {
		return "", "", err
	}
	if port != "" {
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil || n == 0 {
			return "", "", fmt.Errorf("has the port %q, which is not a number from 1 to 65535", port)
		}
		port = strconv.FormatUint(n, 10)
	}
	if address, found := strings.CutPrefix(host, "["); found {
		host, err = canonicalIPv6(strings.TrimSuffix(address, "]"))
	} else {
		host, err = canonicalName(host)
	}
	return host, port, err
}

// splitPort splits HOST:PORT, where the port may be missing. It adds brackets to an IPv6 address if
// it is clear where the address ends.
func splitPort(text string) (host, port string, err error) {
	if strings.HasPrefix(text, "[") {
		end := strings.IndexByte(text, ']')
		if end < 0 || end+1 < len(text) && text[end+1] != ':' {
			return "", "", errors.New(`has a "[" that does not begin an IPv6 address such as [::1]`)
		}
		return text[:end+1], strings.TrimPrefix(text[end+1:], ":"), nil
	}
	last := strings.LastIndexByte(text, ':')
	if last < 0 {
		return text, "", nil
	}
	if strings.IndexByte(text, ':') == last {
		return text[:last], text[last+1:], nil
	}
	if _, err := netip.ParseAddr(text); err != nil {
		return "", "", errors.New("has more than one colon, and is not an IPv6 address")
	}
	if _, err := netip.ParseAddr(text[:last]); err == nil {
		return "", "", fmt.Errorf("may end with a port: write [%s]:%s or [%s]", text[:last], text[last+1:], text)
	}
	return "[" + text + "]", "", nil
}

func canonicalIPv6(text string) (string, error) {
	addr, err := netip.ParseAddr(text)
	if err != nil || !addr.Is6() || addr.Zone() != "" {
		return "", errors.New("has something in brackets that is not an IPv6 address")
	}
	if addr.Is4In6() { // which browsers write in hexadecimal
		b := addr.As16()
		return fmt.Sprintf("[::ffff:%x:%x]", uint16(b[12])<<8|uint16(b[13]), uint16(b[14])<<8|uint16(b[15])), nil
	}
	return "[" + addr.String() + "]", nil
}

// browserNames converts names to ASCII as browsers do, which accept more names than DNS.
var browserNames = idna.New(idna.MapForLookup(), idna.Transitional(false), idna.StrictDomainName(false),
	idna.CheckHyphens(false), idna.CheckJoiners(true), idna.BidiRule())

// canonicalName returns a host name or an IPv4 address as browsers write it.
func canonicalName(name string) (string, error) {
	if strings.IndexFunc(name, func(r rune) bool { return r >= 0x80 }) >= 0 {
		ascii, err := browserNames.ToASCII(name)
		if err != nil {
			return "", errors.New("has a name with letters that no host name can have")
		}
		name = ascii
	}
	name = strings.ToLower(strings.TrimSuffix(name, "."))
	if name == "" {
		return "", errors.New("has no host name")
	}
	if strings.Contains(name, "*") {
		return "", errors.New("has a * where none can stand")
	}
	for label := range strings.SplitSeq(name, ".") {
		switch {
		case label == "":
			return "", errors.New("has a dot too many")
		case !consistsOf(label, "-_"):
			return "", fmt.Errorf("has the part %q, which is not one of a host name", label)
		case len(label) > 63 || len(name) > 253:
			return "", errors.New("is longer than a host name can be")
		}
	}
	if last := name[strings.LastIndexByte(name, '.')+1:]; strings.Trim(last, "0123456789") == "" && !isAddress(name) {
		return "", errors.New("ends like an IPv4 address, and is none: write four numbers from 0 to 255")
	}
	return name, nil
}

// isAddress reports whether a canonical host is an IP address.
func isAddress(host string) bool {
	_, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return err == nil
}

// hosts is the set of hosts that the server answers for, in the form of ParseHost; nil means all.
type hosts map[string]struct{}

// newHosts returns the set of these names, all of which ParseHost accepts.
func newHosts(names []string) hosts {
	if len(names) == 0 {
		return nil
	}
	set := make(hosts, len(names))
	for _, name := range names {
		name, _ = ParseHost(name)
		set[name] = struct{}{}
	}
	return set
}

// allows reports whether the set has the host, with or without its port.
func (h hosts) allows(host string) bool {
	if h == nil {
		return true
	}
	name, port, err := canonicalHost(host)
	if err != nil {
		return false
	}
	_, always := h[name]
	_, there := h[name+":"+port]
	return always || there
}
