package serve

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
)

// field is the place of a setting in the configuration.
type field struct {
	list bool // may be set several times; the values are joined
	// parse checks a text, and returns a function that stores its value.
	parse func(text string) (store func(), err error)
}

// parser returns the value of a text, or says what is wrong with the text.
type parser[T any] = func(text string) (T, error)

// one returns a field with one value.
func one[T any](to *T, parse parser[T]) field {
	return field{parse: func(text string) (func(), error) {
		text, err := unquote(text)
		if err != nil {
			return nil, err
		}
		if strings.ContainsFunc(text, invisible) {
			return nil, fmt.Errorf("%q contains a line end or an invisible character: type it again", text)
		}
		value, err := parse(text)
		return func() { *to = value }, err
	}}
}

// list returns a field with several values.
func list[T any](to *[]T, parse parser[T]) field {
	return field{list: true, parse: func(text string) (func(), error) {
		texts, err := items(text)
		var values []T
		for _, text := range texts {
			value, err := parse(text)
			if err != nil && strings.ContainsAny(text, " \t") {
				return nil, fmt.Errorf("%w; put commas between several values", err)
			}
			if err != nil {
				return nil, err
			}
			values = append(values, value)
		}
		return func() { *to = append(*to, values...) }, err
	}}
}

const (
	// minInterval prevents a busy loop after a typing error.
	minInterval = 10 * time.Millisecond
	maxInterval = 24 * time.Hour
	maxNodeName = 64
)

// unexpanded matches a variable that a shell or a template should have replaced.
var unexpanded = regexp.MustCompile(`\$[{(]|\{\{`)

func text(value string) (string, error) {
	if value == "" {
		return "", errors.New("must not be empty")
	}
	if sign := unexpanded.FindString(value); sign != "" {
		return "", fmt.Errorf("%q contains %q, which a shell or template should have replaced", value, sign)
	}
	return value, nil
}

// name accepts valid names of nodes and clusters.
func name(value string) (string, error) { return value, CheckNode(value) }

// notInName matches a character that the names of nodes cannot have.
var notInName = regexp.MustCompile(`[^\w.-]`)

// nodeName replaces each byte that node names cannot have.
func nodeName(text string) string {
	dashes := func(s string) string { return strings.Repeat("-", len(s)) }
	return cmp.Or(notInName.ReplaceAllStringFunc(text[:min(len(text), maxNodeName)], dashes), "parlor")
}

// CheckNode returns an error if a node or a cluster can't have this name. Its text can follow
// "node: ".
func CheckNode(value string) error {
	if value == "" || nodeName(value) != value {
		return fmt.Errorf("%q is not 1 to %d of the characters A-Z a-z 0-9 . _ -", value, maxNodeName)
	}
	return nil
}

// oneOf accepts one of the choices, also in capitals and with _ instead of -.
func oneOf(choices ...string) parser[string] {
	return func(value string) (string, error) {
		if plain := strings.ReplaceAll(strings.ToLower(value), "_", "-"); slices.Contains(choices, plain) {
			return plain, nil
		}
		return "", fmt.Errorf("%q is not one of %s", value, strings.Join(choices, ", "))
	}
}

func boolean(value string) (bool, error) {
	switch strings.ToLower(value) {
	case "true", "t", "yes", "y", "on", "1":
		return true, nil
	case "false", "f", "no", "n", "off", "0":
		return false, nil
	}
	return false, fmt.Errorf("%q is neither true nor false", value)
}

func number(least, most int) parser[int] {
	return func(value string) (int, error) {
		if n, err := strconv.Atoi(value); err == nil && least <= n && n <= most {
			return n, nil
		}
		return 0, fmt.Errorf("%q is not a whole number from %d to %d", value, least, most)
	}
}

func duration(least, most time.Duration) parser[time.Duration] {
	return func(value string) (time.Duration, error) {
		d, err := cli.ParseDuration(value)
		if err == nil && (d < least || d > most) {
			err = fmt.Errorf("%s is not from %s to %s", d, least, most)
		}
		return d, err
	}
}

func intervalOrZero(value string) (time.Duration, error) {
	d, err := cli.ParseDuration(value)
	if err == nil && d != 0 && (d < minInterval || d > maxInterval) {
		err = fmt.Errorf("%s is out of range: use a duration from %s to %s, or 0 for none", d, minInterval, maxInterval)
	}
	return d, err
}

// lifetime is how long rooms stay after their last use.
type lifetime struct {
	rooms    string // a name, or the beginning of names and *
	duration time.Duration
}

// roomLifetime accepts ROOMS=DURATION, or a duration for all rooms.
func roomLifetime(value string) (l lifetime, err error) {
	rooms, text, named := strings.Cut(value, "=")
	if !named {
		rooms, text = "*", value
	}
	l.rooms = rooms
	if l.duration, err = cli.ParseDuration(text); err != nil {
		return l, err
	}
	return l, actors.CheckLifetime(l.rooms, l.duration)
}

func size(least, most int) parser[int] {
	return func(value string) (int, error) {
		n, err := cli.ParseSize(value)
		if err == nil && (n < int64(least) || n > int64(most)) {
			err = fmt.Errorf("%q is not from %d to %d bytes", value, least, most)
		}
		return int(n), err
	}
}

func logLevel(value string) (slog.Level, error) {
	levels := map[string]slog.Level{
		"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "warning": slog.LevelWarn, "error": slog.LevelError,
	}
	if level, ok := levels[strings.ToLower(value)]; ok {
		return level, nil
	}
	return 0, fmt.Errorf("%q is not one of debug, info, warn, error", value)
}

func descriptor(value string) (int, error) {
	fd, err := number(-1, 1<<20)(value)
	if err == nil && 0 <= fd && fd < 3 {
		err = fmt.Errorf("%d is a standard stream: use 3 or more, or -1 for none", fd)
	}
	return fd, err
}

// network parses a network or a single address.
func network(value string) (netip.Prefix, error) {
	if ip, err := netip.ParseAddr(strings.Trim(value, "[]")); err == nil {
		return ip.Prefix(ip.BitLen())
	}
	prefix, err := netip.ParsePrefix(value)
	if err != nil {
		return prefix, fmt.Errorf("%q is neither a network such as 10.0.0.0/8 nor an address", value)
	}
	return prefix.Masked(), nil
}

// localhost means both loopback addresses, 127.0.0.1 and ::1.
const localhost = "localhost"

// listenAddress parses an address to listen on. If the port is missing, it is that of the default.
// A port alone means localhost.
func listenAddress(def string) parser[string] {
	_, port, _ := net.SplitHostPort(def)
	return func(value string) (string, error) {
		if rest, isURL := strings.CutPrefix(value, "http://"); isURL {
			value = strings.TrimSuffix(rest, "/")
		}
		if _, err := strconv.ParseUint(value, 10, 64); err == nil {
			value = net.JoinHostPort(localhost, value)
		}
		return hostPort(value, port)
	}
}

func adminAddress(value string) (string, error) {
	if slices.Contains([]string{"off", "none", "no", "false"}, strings.ToLower(value)) {
		return "", nil
	}
	return listenAddress(defaultAdmin)(value)
}

// clusterAddress parses an address of a node. Two more ports must exist after its port. An empty
// value means none, so that a flag can remove the address that the configuration file has.
func clusterAddress(value string) (string, error) {
	if value == "" {
		return "", nil
	}
	value, err := address(value)
	if err != nil {
		return "", err
	}
	host, port, _ := net.SplitHostPort(value)
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		return "", fmt.Errorf("%q is not the address of one machine, so other nodes can't connect to it", value)
	}
	if n, _ := strconv.Atoi(port); n < 1 || n > cluster.MaxPort {
		return "", fmt.Errorf("port %s is not a number from 1 to %d; the next two ports are used too", port, cluster.MaxPort)
	}
	return value, nil
}

// address parses the address of another program.
func address(value string) (string, error) { return hostPort(value, "") }

// hostName matches the characters of host names.
var hostName = regexp.MustCompile(`^[\w.-]+$`)

// hostPort returns an address as HOST:PORT, with an IPv6 host in brackets. If the port is missing,
// it uses the given one, or refuses the address if that is empty.
func hostPort(value, port string) (string, error) {
	if _, p, err := net.SplitHostPort(value); err == nil {
		return value, checkPort(p)
	}
	host := strings.TrimSuffix(strings.TrimPrefix(value, "["), "]")
	_, notIP := netip.ParseAddr(host)
	if i := strings.LastIndexByte(value, ':'); i >= 0 {
		ip, err := netip.ParseAddr(value[:i])
		withPort := net.JoinHostPort(value[:i], value[i+1:])
		switch {
		case err != nil || !ip.Is6() || checkPort(value[i+1:]) != nil:
		case notIP == nil && port != "":
			return "", fmt.Errorf("%q is ambiguous: write %s or %s", value, withPort, net.JoinHostPort(host, port))
		default:
			return withPort, nil
		}
	}
	switch {
	case notIP != nil && !hostName.MatchString(host):
		return "", fmt.Errorf("%q is not of the form HOST:PORT", value)
	case port == "":
		return "", fmt.Errorf("%q has no port: write HOST:PORT", value)
	}
	return net.JoinHostPort(host, port), nil
}

func checkPort(port string) error {
	if n, err := strconv.ParseUint(port, 10, 32); err != nil || n > 65535 {
		return fmt.Errorf("port %q is not a number from 0 to 65535", port)
	}
	return nil
}

// home matches the home directory as people write it in shells.
var home = regexp.MustCompile(`^(~|\$HOME|\$\{HOME\})(/|$)`)

// unexpandedPath matches parts of a path that a shell, a template or a browser should have
// replaced.
var unexpandedPath = regexp.MustCompile(`^~|\$\{?\w|\$\(|\{\{|%[0-9A-F]{2}|://`)

// filePath returns the path for a value. It replaces the home directory itself. Other parts that a
// shell should have replaced are an error, unless a file with this name exists.
func filePath(value string) (string, error) {
	if value == "" {
		return "", fmt.Errorf("must not be empty")
	}
	if strings.HasPrefix(value, "https://") || strings.HasPrefix(value, "http://") {
		return "", fmt.Errorf("%q is a URL, but nothing is loaded from the network: download it, as with curl -o FILE URL, and write the name of the file", value)
	}
	if sign := home.FindString(value); sign != "" {
		dir, err := os.UserHomeDir()
		if err != nil {
			return "", fmt.Errorf("%q begins with the home directory, which is unknown: write the whole path", value)
		}
		return filepath.Join(dir, value[len(sign):]), nil
	}
	if sign := unexpandedPath.FindString(value); sign != "" {
		if _, err := os.Lstat(value); err != nil {
			return "", fmt.Errorf("%q contains %q, which a shell or template should have replaced: write the path as it is on the disk", value, strings.TrimRight(sign, "/"))
		}
	}
	return value, nil
}

// checkLiteral refuses a data directory if there is another one whose name contains the quotes,
// comment or ~ of the value. Earlier versions used values literally, so that directory may have
// rooms.
func checkLiteral(value, dir string) error {
	if info, err := os.Stat(value); value == dir || err != nil || !info.IsDir() {
		return nil
	}
	literal, err := filepath.Abs(value)
	if err != nil || literal == filepath.Clean(dir) {
		return nil
	}
	return fmt.Errorf("means %s, but there is also a directory %q, in which an earlier version may have stored rooms: move it to %s, or elsewhere", dir, literal, dir)
}
