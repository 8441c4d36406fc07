package serve

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/parlor-sse/parlor/cluster/textfile"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
)

// flagLayer reads the command line, including the program's own flags.
func flagLayer(p Program, table []setting, args []string, stdout io.Writer) (layer, error) {
	l := make(layer)
	fs := cli.NewFlagSet(p.name(), "[FLAGS]", p.about())
	for _, s := range table {
		add := func(value string) error {
			in := l[s.key]
			l[s.key] = input{values: appendValue(s, in.values, value), origin: "--" + s.key, fromShell: true}
			return nil
		}
		if s.value == "" {
			fs.BoolFunc(s.key, s.help, add)
		} else {
			fs.Func(s.key, s.help, add)
		}
	}
	own, err := p.declare(fs)
	if err != nil {
		return nil, err
	}
	var check bool
	if fs.Lookup(checkKey) == nil { // otherwise the program has a flag with this name
		fs.BoolVar(&check, checkKey, false, checkHelp)
	}
	fs.Hint = suggest
	rest, err := fs.Parse(args, 0, len(args), io.Discard)
	if check {
		l[checkKey] = input{}
	}
	if errors.Is(err, flag.ErrHelp) {
		printHelp(stdout, fs, own, table)
	}
	if err == nil && len(rest) > 0 {
		err = unexpected(rest[0])
	}
	return l, err
}

// unexpected explains what is wrong with an argument that is neither a flag nor the value of one.
func unexpected(arg string) error {
	if name := strings.TrimLeft(arg, "–—-"); name != arg {
		return cli.Usagef("%s begins with a long dash, as word processors write it: write --%s", arg, name)
	}
	if port, err := strconv.ParseUint(strings.TrimPrefix(arg, ":"), 10, 16); err == nil && port > 1 {
		return cli.Usagef("write the flag before the address: --listen %s", arg)
	}
	if info, err := os.Stat(arg); err == nil && !info.IsDir() {
		return cli.Usagef("write the flag before the configuration file: --config %s", arg)
	} else if err == nil {
		return cli.Usagef("write the flag before the directory: --data %s", arg)
	}
	if _, err := boolean(arg); err == nil {
		return cli.Usagef("%q is not the value of a flag: write only the flag, as in --insecure, or --insecure=%s", arg, arg)
	}
	return cli.Usagef("%q is not the value of a flag: write --name value, and put a value with spaces in quotes", arg)
}

// appendValue adds a value to a list. For other settings it replaces the previous value.
func appendValue(s setting, values []string, value string) []string {
	if s.list {
		return append(values, value)
	}
	return []string{value}
}

// environLayer reads the environment variables that begin with PARLOR_. An empty variable is
// ignored, because many tools can't leave out a variable.
func (c *checker) environLayer(table []setting, environ []string) layer {
	l := make(layer)
	keys := make(map[string]string, len(table))
	names := make([]string, 0, len(table))
	for _, s := range table {
		keys[s.env()] = s.key
		names = append(names, s.env())
	}
	for _, kv := range environ {
		name, value, _ := strings.Cut(kv, "=")
		name = strings.ReplaceAll(strings.ToUpper(name), "-", "_") // Docker allows all names
		key, known := keys[name]
		if !known && (!strings.HasPrefix(name, envPrefix) || isOtherVariable(name, value)) {
			continue
		}
		empty, err := unquote(value)
		switch {
		case !known:
			c.refuse(name, "there is no such setting%s", suggest(name, names))
		case err != nil || empty != "":
			l[key] = input{values: []string{value}, origin: name}
		}
	}
	return l
}

// Environment variables for the commands that connect to a server: its URL, and the file with the
// token. They are not settings of a node.
const (
	ServerVariable = "PARLOR_SERVER"
	TokenVariable  = "PARLOR_TOKEN_FILE"
)

// isOtherVariable reports whether a variable looks like a setting of a node, but is not one: it is
// for the client commands, or Kubernetes or Docker have set it for a service named parlor or
// parlor-x. PARLOR_PORT may be such a variable or a mistake, which its value shows.
func isOtherVariable(name, value string) bool {
	if name == ServerVariable || name == TokenVariable || strings.HasSuffix(name, "_PORT") && strings.Contains(value, "://") {
		return true
	}
	service := regexp.MustCompile(`^PARLOR_(\w+_)?(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)$`)
	return service.MatchString(name)
}

// maxConfigFile is the maximum size of a configuration file, in bytes.
const maxConfigFile = 1 << 20

// readConfigFile returns the text of a configuration file.
func readConfigFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, maxConfigFile+1))
	if err != nil {
		return "", err
	}
	if len(content) > maxConfigFile {
		return "", fmt.Errorf("%s is larger than %d bytes", path, maxConfigFile)
	}
	if content, err = textfile.Decode(content); err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return string(content), nil
}

// assignment matches a line with a setting: key = value, or the forms of other files, shells and
// command lines: key: value, "key": value, key => value, export PARLOR_KEY=value, $env:PARLOR_KEY =
// value, --key value.
var assignment = regexp.MustCompile(`^(?:(?:export|set|setenv|ENV)\s+|\$env:)?["']?([\w.–—-]*\w)["']?(?:\s*(?:=>|[:=]=|[=:])\s*(.*)|(?:\s+(\S+))?)$`)

// section matches a line without a meaning here, such as the heading of a section.
var section = regexp.MustCompile(`^(---|[{}]|\[(parlor|serve|server)\])$`)

// lineHint returns a hint to follow the error about a line that is not a setting, or "".
func lineHint(line string) string {
	switch {
	case strings.HasPrefix(line, "- "):
		return ": write all values of a list after its key, with commas between them"
	case strings.HasPrefix(line, "{") && strings.HasSuffix(line, "}"):
		return ": write each setting on its own line"
	case strings.HasPrefix(line, "[") && strings.HasSuffix(line, "]"):
		return ": there are no sections; parlor serve --help lists the keys"
	}
	return ""
}

// lineEnds converts the line ends of all systems to \n.
var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// fileLayer reads a configuration file.
func (c *checker) fileLayer(table []setting, path string) layer {
	content, err := readConfigFile(path)
	c.refuseErr(configKey, err)
	l := make(layer)
	known := make(map[string]setting, len(table))
	names := make([]string, 0, len(table))
	for _, s := range table {
		known[s.key] = s
		names = append(names, s.key)
	}
	number := 0
	for line := range strings.Lines(lineEnds.Replace(content)) {
		number++
		where := fmt.Sprintf("%s:%d", path, number)
		line = trim(stripComment(trim(line)))
		if line == "" || section.MatchString(line) {
			continue
		}
		parts := assignment.FindStringSubmatch(line)
		if parts == nil {
			c.refuse(configKey, "%s: %q is not of the form key = value%s", where, line, lineHint(line))
			continue
		}
		key, value := keyOf(parts[1]), parts[2]+parts[3]
		s, isSetting := known[key]
		switch _, twice := l[key]; {
		case !isSetting:
			c.refuse(parts[1], "there is no such setting%s (set by %s)", suggest(key, names), where)
		case key == configKey:
			c.refuse(key, "a configuration file can't contain this setting (set by %s)", where)
		case twice && !s.list:
			c.refuse(key, "is set twice, by %s and %s", l[key].origin, where)
		default:
			if s.value == "" && line == parts[1] {
				value = "true" // a flag without a value, as on a command line
			}
			l[key] = input{values: appendValue(s, l[key].values, value), origin: where}
		}
	}
	return l
}

// keyOf returns the key of a setting from the name of its flag or environment variable, in any
// case.
func keyOf(name string) string {
	key := strings.NewReplacer("_", "-", ".", "-", "–", "-", "—", "-").Replace(strings.ToLower(name))
	return strings.TrimPrefix(strings.TrimLeft(key, "-"), "parlor-")
}

// stripComment removes a comment that begins with # at the beginning of the line or after a space,
// but not inside quotes. It also removes lines that are comments in other formats.
func stripComment(line string) string {
	if strings.HasPrefix(line, ";") || strings.HasPrefix(line, "//") {
		return ""
	}
	i := outsideQuotes(line, func(before, rest string) bool {
		return rest[0] == '#' && (before == "" || strings.ContainsAny(before[len(before)-1:], " \t"))
	})
	if i < 0 {
		return line
	}
	return line[:i]
}

// synonyms has the names that other programs use for a setting.
var synonyms = map[string]string{
	"listen": "p l port addr address bind http http-port http-server-port listen-address server-address",
	"admin":  "metrics metrics-port admin-port admin-address",
	"data":   "dir path storage db volume data-dir data-path data-directory data-folder",
	"node":   "name id hostname node-id node-name",
	"join":   "peers seeds", "cluster": "cluster-enabled cluster-addr cluster-address",
	"cors-origin": "cors origin origins cors-origins allowed-origins cors-allowed-origins publish-allowed-origins",
	"jwt-key-file": "jwt-key jwt-secret jwt-secret-file secret secret-file key-file requirepass password publisher-jwt-key " +
		"subscriber-jwt-key token-hmac-secret-key",
	"jwks-file": "jwks jwks-url", "anonymous": "anonymous-access",
	"tls-cert": "cert ssl-cert tls-cert-file cert-file", "tls-key": "key ssl-key tls-key-file",
	"log-level": "v verbose debug loglevel", "config": "c f config-file conf",
	"history": "history-size", "heartbeat": "heartbeat-interval ping-interval", "max-connections": "maxclients",
	"kafka-topic": "topic", "kafka-brokers": "brokers",
	checkKey: "t test validate dry-run checkconfig",
}

// suggest returns a hint to follow an unknown name: the setting that was probably meant, or "". The
// names are all existing ones, in the same form as the unknown one.
func suggest(name string, names []string) string {
	plain := keyOf(name)
	for key, words := range synonyms {
		if !slices.Contains(strings.Fields(words), plain) {
			continue
		}
		for _, n := range names {
			if keyOf(n) == key {
				return fmt.Sprintf(" (did you mean %s?)", n)
			}
		}
	}
	if slices.Contains([]string{"d", "detach", "daemon", "daemonize", "background"}, plain) {
		return ": the server always runs in the foreground; use systemd, or & in a shell, to run it in the background"
	}
	return cli.DidYouMean(name, names)
}
