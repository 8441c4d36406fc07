package bench

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/cmd/serve/cli"
	"github.com/parlor-sse/parlor/httpfront/auth"
)

const about = `Measures the server on this machine. With --nodes it opens streams at the nodes
of a running cluster, in stages, and ends with status 1 if they miss a
threshold. Only loopback addresses are ever contacted.`

// scenarioNames lists the scenarios in the order in which they run.
var scenarioNames = []string{"fanout", "flood", "idle", "latency", "publish", "connect", "cluster", "rooms", "durable"}

// options are the settings from the command line.
type options struct {
	streams     []int         // numbers of streams, for each scenario that broadcasts
	idleStreams int           // for the scenario idle
	duration    time.Duration // of each measurement
	warmup      time.Duration // time with traffic before each measurement
	size        int           // of a message, in bytes
	rate        float64       // messages per second, in scenarios with a fixed rate
	floodRate   float64       // messages per second in flood; 0 means no limit
	publishers  int           // concurrent publishers in flood
	rooms       int           // number of rooms on disk
	rounds      int           // how often everything is measured; the median counts
	scenarios   []string
	out         string // path of the JSON file; may be empty
	profiles    string // directory for CPU profiles of the nodes; may be empty
	serverArgs  []string
	peers       bool     // also measure other servers
	target      string   // URL of a running server; if empty, one is started
	targetAdmin string   // URL of its admin address; may be empty
	targetPID   int      // its process id; 0 if unknown
	nodes       []string // URLs of the nodes of a running cluster, for a load test
	ramp        time.Duration
	token       string // sent with requests to a running server; may be empty
	line        string // the command line, for the results
}

// parse reads the command line. If it asks for help, parse prints the help to w and returns
// flag.ErrHelp.
func (p Program) parse(args []string, w io.Writer) (options, error) {
	o := options{
		idleStreams: 10000, duration: 10 * time.Second, warmup: 2 * time.Second, size: 200, publishers: 64,
		rooms: 100_000, rounds: 1, ramp: 20 * time.Second, scenarios: scenarioNames,
		line: strings.Join(append([]string{p.Name}, args...), " "),
	}
	fs := cli.NewFlagSet(p.Name, "[FLAGS]", about)
	fs.Examples = p.Name + " --scenarios latency,publish\n" + p.Name + " --nodes http://127.0.0.1:8080 --streams 1000"
	fs.Func("streams", "`N,...`: numbers of streams (default: 1000,5000; with --nodes 1000,5000,10000,50000)", o.setStreams)
	fs.IntVar(&o.idleStreams, "idle-streams", o.idleStreams, "`N`: streams held to measure their memory")
	fs.DurationVar(&o.duration, "duration", o.duration, "`DURATION`: length of each measurement")
	fs.DurationVar(&o.warmup, "warmup", o.warmup, "`DURATION`: traffic before each measurement")
	fs.IntVar(&o.size, "size", o.size, "`BYTES`: size of a message")
	fs.Float64Var(&o.rate, "rate", 10, "`N`: messages a second to all streams, in scenarios with a fixed rate; with --nodes 0.5 unless it is set")
	fs.Float64Var(&o.floodRate, "flood-rate", 0, "`N`: messages a second of flood; 0 is as fast as they are answered")
	fs.IntVar(&o.publishers, "publishers", o.publishers, "`N`: concurrent publishers of flood")
	fs.IntVar(&o.rooms, "rooms", o.rooms, "`N`: idle rooms on disk")
	fs.IntVar(&o.rounds, "rounds", o.rounds, "`N`: how often to measure everything; medians are reported")
	fs.Func("scenarios", "`NAME,...`: some of "+strings.Join(scenarioNames, ", ")+" (default: all)", o.setScenarios)
	fs.StringVar(&o.out, "out", "", "`FILE`: JSON file for the results; the table goes to the same name with .txt (default: none)")
	fs.StringVar(&o.profiles, "profiles", "", "`DIR`: directory for CPU profiles of the nodes during the measurements (default: none)")
	fs.Func("server-args", "`FLAGS`: more flags for parlor serve, separated by spaces (default: none)", func(text string) error {
		o.serverArgs = strings.Fields(text)
		return nil
	})
	fs.BoolVar(&o.peers, "peers", false, "measure other servers as well, if they are installed")
	fs.Func("target", "`URL`: a server that is running already, on this machine (default: none, one is started)", setURL(&o.target))
	fs.Func("target-admin", "`URL`: that server's admin address (default: none)", setURL(&o.targetAdmin))
	fs.IntVar(&o.targetPID, "target-pid", 0, "`ID`: process id of that server, to measure its CPU time and memory; 0 for none")
	fs.Func("nodes", "`URL,...`: nodes that run already, for a load test in stages (default: none)", func(text string) error {
		for node := range strings.SplitSeq(text, ",") {
			o.nodes = append(o.nodes, "")
			if err := setURL(&o.nodes[len(o.nodes)-1])(strings.TrimSpace(node)); err != nil {
				return err
			}
		}
		return nil
	})
	fs.DurationVar(&o.ramp, "ramp", o.ramp, "`DURATION`: time over which a load test opens a stage's streams; it holds them for --duration")
	fs.Func("token-file", "`FILE`: token for the requests to --target or --nodes (default: none)", func(file string) (err error) {
		o.token, err = auth.ReadTokenFile(file)
		return err
	})
	if _, err := fs.Parse(args, 0, 0, w); err != nil {
		return o, err
	}
	return o, o.validate(fs.FlagSet)
}

func (o *options) setStreams(text string) error {
	o.streams = nil
	for field := range strings.SplitSeq(text, ",") {
		n, err := strconv.Atoi(strings.TrimSpace(field))
		if err != nil {
			return fmt.Errorf("%q is not a number", field)
		}
		o.streams = append(o.streams, n)
	}
	slices.Sort(o.streams)
	o.streams = slices.Compact(o.streams)
	return nil
}

func (o *options) setScenarios(text string) error {
	o.scenarios = nil
	for field := range strings.SplitSeq(text, ",") {
		switch name := strings.TrimSpace(field); {
		case name == "all":
			o.scenarios = scenarioNames
		case slices.Contains(scenarioNames, name):
			o.scenarios = append(o.scenarios, name)
		default:
			return fmt.Errorf("there is no scenario %q", name)
		}
	}
	return nil
}

// setURL returns the function of a flag that accepts only URLs of loopback servers. So nobody can
// start a load test of a foreign server by a typing error. Host names are refused, too, because
// their address can change after the check.
func setURL(to *string) func(string) error {
	return func(text string) error {
		u, err := url.Parse(text)
		if err != nil {
			return err
		}
		if u.Scheme != "http" || u.Port() == "" || strings.Trim(u.Path, "/") != "" || u.User != nil || u.RawQuery != "" {
			return errors.New("it must look like http://127.0.0.1:8080")
		}
		if ip, err := netip.ParseAddr(u.Hostname()); err != nil || !ip.IsLoopback() {
			return fmt.Errorf("%q is not a loopback address such as 127.0.0.1", u.Hostname())
		}
		*to = "http://" + u.Host
		return nil
	}
}

// Limits for the options, so that a benchmark ends and the machine stays usable.
const (
	maxStreams  = 100_000
	maxSize     = 60_000
	maxDuration = 10 * time.Minute
)

// validate sets the defaults that depend on --nodes, and returns all mistakes in the options.
func (o *options) validate(fs *flag.FlagSet) error {
	var errs []error
	require := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, cli.Usagef(format, args...))
		}
	}
	isSet := make(map[string]bool)
	fs.Visit(func(f *flag.Flag) {
		isSet[f.Name] = true
		useful := []string{"nodes", "streams", "ramp", "duration", "rate", "size", "token-file"}
		require(len(o.nodes) == 0 || slices.Contains(useful, f.Name), "--%s has no effect with --nodes", f.Name)
	})
	defaultStreams, defaultRate := []int{1000, 5000}, 10.0
	if len(o.nodes) > 0 {
		defaultStreams, defaultRate = []int{1000, 5000, 10_000, 50_000}, 0.5
	}
	if !isSet["streams"] {
		o.streams = defaultStreams
	}
	if !isSet["rate"] {
		o.rate = defaultRate
	}
	for _, n := range append(o.streams, o.idleStreams) {
		require(0 < n && n <= maxStreams, "--streams and --idle-streams must be from 1 to %d", maxStreams)
	}
	for name, d := range map[string]time.Duration{"duration": o.duration, "warmup": o.warmup + 1, "ramp": o.ramp} {
		require(0 < d && d <= maxDuration+1, "--%s must be positive, and at most %v", name, maxDuration)
	}
	require(minSize <= o.size && o.size <= maxSize, "--size must be from %d to %d", minSize, maxSize)
	require(0 < o.rate && o.rate <= 1e6, "--rate must be positive, and at most 1000000")
	require(0 <= o.floodRate && o.floodRate <= 1e6, "--flood-rate must be from 0 to 1000000")
	require(0 < o.publishers && o.publishers <= 1024, "--publishers must be from 1 to 1024")
	require(0 < o.rooms && o.rooms <= 2_000_000, "--rooms must be from 1 to 2000000")
	require(0 < o.rounds && o.rounds <= 20, "--rounds must be from 1 to 20")
	require(len(o.nodes) <= 64, "--nodes must be 64 at most")
	require(o.out == "" || strings.HasSuffix(o.out, ".json"), "--out must end in .json")
	require(o.target == "" || len(o.serverArgs) == 0, "--server-args is for a server that bench starts, not for --target")
	require(o.target != "" || o.targetAdmin == "" && o.targetPID == 0, "--target-admin and --target-pid need --target")
	require(o.target != "" || len(o.nodes) > 0 || o.token == "", "--token-file needs --target or --nodes")
	require(len(o.nodes) > 0 || !isSet["ramp"], "--ramp is for a load test; it needs --nodes")
	require(o.targetPID >= 0, "--target-pid must be a process id")
	return errors.Join(errs...)
}
