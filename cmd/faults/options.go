package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/cmd/serve/cli"
)

// Values of -network.
const (
	networkAuto       = "auto"
	networkNamespaces = "namespaces"
	networkLoopback   = "loopback"
)

// options are the settings from the command line.
type options struct {
	faults      []fault
	seed        uint64
	runs        int // for each fault; the seed rises by one each time
	size        int // number of nodes; 0 lets the fault choose
	zones       int // 0 for none, unless the fault needs some
	replicas    int
	history     int // messages that a room keeps; 0 chooses by the seed
	rooms       int
	rate        float64
	subscribers int
	streams     int
	duration    time.Duration // of each fault; 0 means the fault's own duration
	short       bool
	parlor      string
	serverArgs  []string
	plain       bool
	kafka       bool
	network     string
	dir         string
	keep        bool
	recheck     string
}

// divisor returns the number by which times and rates are divided.
func (o options) divisor() int {
	if o.short {
		return 3
	}
	return 1
}

// usualSize is the number of nodes if neither the command line nor the fault asks for another one.
const usualSize = 5

// forFault returns the options with the number of nodes and of zones for a fault.
func (o options) forFault(f fault) options {
	o.size = cmp.Or(o.size, max(usualSize, f.nodes))
	if f.needs.has(needsZones) {
		o.zones = max(o.zones, faultZones)
	}
	return o
}

// parseOptions reads the command line. It writes the help to w.
func parseOptions(args []string, w io.Writer) (options, error) {
	var o options
	var list, serverArgs string
	about := "Causes faults in clusters of real processes, and checks that they keep their\npromises. The faults are:\n"
	for _, f := range faults {
		about += fmt.Sprintf("\n  %-16s %s", f.name, f.about)
	}
	fs := cli.NewFlagSet("go run ./cmd/faults", "[FLAGS]", about)
	fs.StringVar(&list, "faults", "all", "`NAMES`, separated by commas, or all, or ci for a selection that takes a few minutes")
	fs.Uint64Var(&o.seed, "seed", 0, "seed of the random choices; 0 picks one, which is printed")
	fs.IntVar(&o.runs, "runs", 1, "how often each fault is run, with rising seeds")
	fs.IntVar(&o.size, "nodes", 0, "nodes of the cluster; 1 is a node without a cluster; 0 is five, or as many as the fault needs")
	fs.IntVar(&o.zones, "zones", 0, "zones among which the nodes are divided; 0 is none, or three if the fault needs zones")
	fs.IntVar(&o.replicas, "replicas", 3, "replicas of each room")
	fs.IntVar(&o.history, "history", 0, "messages that rooms keep; 0 lets the seed choose 10 or 200")
	fs.IntVar(&o.rooms, "rooms", 20, "rooms")
	fs.Float64Var(&o.rate, "rate", 600, "messages a second, all rooms together")
	fs.IntVar(&o.subscribers, "subscribers", 60, "event streams; every third is on three rooms")
	fs.IntVar(&o.streams, "streams", 6, "durable streams, each with two producers and three readers")
	fs.DurationVar(&o.duration, "duration", 0, "how long each fault lasts; 0 uses its own duration")
	fs.BoolVar(&o.short, "short", false, "a third of the time and of the rate")
	fs.StringVar(&o.parlor, "parlor", "./parlor", "`PATH` of the program under test")
	fs.StringVar(&serverArgs, "server-args", "", "more `FLAGS` for parlor serve, separated by spaces")
	fs.BoolVar(&o.plain, "plain", false, "no keys between the nodes")
	fs.BoolVar(&o.kafka, "kafka", false, "in every run, copy the messages to a Kafka broker, and check what it received")
	fs.StringVar(&o.network, "network", networkAuto, "namespaces, loopback, or auto for namespaces if they are available")
	fs.StringVar(&o.dir, "dir", "", "`DIR` for the runs and the report (default: a temporary one, removed if all runs pass)")
	fs.BoolVar(&o.keep, "keep", false, "keep the files of runs that pass, too")
	fs.StringVar(&o.recheck, "recheck", "", "only check the earlier run in `DIR` again")
	rest, err := fs.Parse(args, 0, len(args), w)
	if err != nil {
		return o, err
	}
	if len(rest) > 0 {
		return o, cli.Usagef("there is no argument %q", rest[0])
	}
	o.serverArgs = strings.Fields(serverArgs)
	if o.faults, err = findFaults(list); err != nil {
		return o, err
	}
	for o.seed == 0 {
		o.seed = uint64(rand.Uint32())
	}
	return o, o.validate()
}

// validate returns all mistakes in the options, joined.
func (o options) validate() error {
	var errs []error
	between := func(name string, value, least, most float64) {
		if value < least || value > most {
			errs = append(errs, cli.Usagef("-%s is from %v to %v", name, least, most))
		}
	}
	between("runs", float64(o.runs), 1, 10_000)
	between("nodes", float64(o.size), 0, 50)
	between("zones", float64(o.zones), 0, 50)
	between("replicas", float64(o.replicas), 1, 7)
	between("history", float64(o.history), 0, 1000)
	between("rooms", float64(o.rooms), 1, 1000)
	between("rate", o.rate, 1, 10_000)
	between("subscribers", float64(o.subscribers), 1, 1000)
	between("streams", float64(o.streams), 0, 100)
	between("duration", o.duration.Seconds(), 0, 600)
	if o.network != networkAuto && o.network != networkNamespaces && o.network != networkLoopback {
		errs = append(errs, cli.Usagef("-network is %s, %s or %s", networkAuto, networkNamespaces, networkLoopback))
	}
	return errors.Join(errs...)
}

// findFaults returns the faults for a comma-separated list of names, all and ci.
func findFaults(list string) (found []fault, err error) {
	for name := range strings.SplitSeq(list, ",") {
		name, before := strings.TrimSpace(name), len(found)
		for _, f := range faults {
			if name == f.name || name == "all" || name == "ci" && slices.Contains(ciFaults, f.name) {
				found = append(found, f)
			}
		}
		if len(found) == before {
			return nil, cli.Usagef("-faults: there is no fault %q", name)
		}
	}
	return found, nil
}
