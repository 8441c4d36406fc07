// Package serve runs a node of Parlor, alone or in a cluster, with the settings from flags,
// environment and configuration file. "parlor serve" uses it. Your own program can add kinds of
// rooms, routes and flags:
//
//	func main() {
//		serve.Main(serve.Program{
//			Name:  "counter",
//			Kinds: []actors.Kind{{Name: "counter", New: func() any { return new(Counter) }}},
//		})
//	}
//
// It has all settings of parlor serve.
package serve

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
	"github.com/parlor-sse/parlor/httpfront"
)

// Program is what your own program adds to a node. The zero Program is parlor serve.
type Program struct {
	// Name is the name of the program in its help, its errors and the lines of Node.Logger.
	// Empty: "parlor serve".
	Name string
	// About describes the program in one sentence for --help. Empty: "Runs a server."
	About string
	// Listen is the default of --listen, HOST:PORT. The host localhost means both
	// loopback addresses. Empty: localhost:8080.
	Listen string
	// Data is the default of --data, a directory. Empty: ./parlor-data.
	Data string
	// Heartbeat is the default of --heartbeat, 1s to 24h. Zero: 15 s.
	Heartbeat time.Duration
	// KafkaTopic is the default of --kafka-topic if --kafka-brokers is set. Empty: none.
	KafkaTopic string
	// Environ is the environment, as KEY=value. Only variables that begin with PARLOR_ are
	// used. Nil: the environment of the process.
	Environ []string

	// Kinds are the program's own kinds of rooms. In a cluster, all nodes with the role room
	// need the same ones.
	Kinds []actors.Kind

	// DefaultKind is the kind of room for requests without a kind, such as
	// /connect?room=lobby. Empty: actors.DefaultKind.
	DefaultKind string

	// Flags declares the program's own flags. They can't be set by the environment or the
	// configuration file, and must not have the name of a node's flag. Their values are set
	// before Tune is called. Nil: none.
	Flags func(*flag.FlagSet)

	// Tune changes the configurations where no flag exists. It is called once, before they are
	// used. It must not change fields that are already set: they come from the settings, or
	// have been opened already. Nil: nothing.
	Tune func(*httpfront.Config, *actors.Config)

	// Routes returns the program's own routes. It is called once, when the rooms are open, and
	// before the first request. If it returns an error, the node does not start. Nil: none.
	Routes func(*Node) ([]httpfront.Route, error)

	// Started is called in a goroutine when the servers have started. ctx ends when the node
	// begins to drain. The rooms still answer then, and Started has to return within ten
	// seconds after the last stream was closed. In a cluster it may be called before there is
	// a ring. If it returns an error, other than that of ctx, the node drains and ends with
	// this error. If it returns nil, the node continues. Nil: nothing.
	Started func(ctx context.Context, n *Node) error
}

// Main runs the program as this process, with the flags in os.Args. The first SIGTERM or SIGINT
// lets it drain and end, and the second one ends it at once. Main prints errors to standard error.
// The exit code is 0 after an orderly end or help, 2 for a mistake in the command line or the
// configuration, and else 1.
func Main(p Program) {
	ctx, stop := cli.UntilSignal()
	OwnProcess()
	code := cli.Report(os.Stderr, p.name(), Run(ctx, p, os.Args[1:], os.Stdout, os.Stderr))
	stop()
	os.Exit(code)
}

// Run runs the program until ctx ends, and then drains it. args are the arguments without the
// program's name. It prints help to stdout and the log to stderr. When it returns, everything is
// closed. After help or --check the error is flag.ErrHelp. For mistakes in the command line or the
// configuration it contains a cli.UsageError, with one line for each.
//
// Run does not change signals or other parts of the process, so several nodes can run in one
// process. The only exception: if the disk fails, the process exits with code 1.
func Run(ctx context.Context, p Program, args []string, stdout, stderr io.Writer) error {
	cfg, err := loadConfig(p, args, stdout)
	if err != nil {
		return err
	}
	return newNode(p, cfg, stderr).serve(ctx)
}

func (p Program) name() string { return cmp.Or(p.Name, "parlor serve") }

func (p Program) environ() []string {
	if p.Environ != nil {
		return p.Environ
	}
	return os.Environ()
}

// declare adds the program's own flags to those of the node, and also returns them separately.
func (p Program) declare(all *cli.FlagSet) (*flag.FlagSet, error) {
	own := flag.NewFlagSet(p.name(), flag.ContinueOnError)
	if p.Flags != nil {
		p.Flags(own)
	}
	var bad []error
	own.VisitAll(func(f *flag.Flag) {
		if all.Lookup(f.Name) != nil || f.Name == "h" || f.Name == "help" {
			bad = append(bad, fmt.Errorf("the program declares --%s, which is already a flag of every node", f.Name))
			return
		}
		all.Var(f.Value, f.Name, f.Usage)
	})
	return own, errors.Join(bad...)
}

// aboutWidth is the width of the text above the flags, in characters.
const aboutWidth = 80

// about describes the program for its help.
func (p Program) about() string {
	return fill(cmp.Or(p.About, "Runs a server.")+
		" Without flags, only this machine can reach the server, and its data is in "+cmp.Or(p.Data, defaultData)+
		". SIGTERM or SIGINT stops it gracefully; a second signal stops it at once.") +
		"\n\n" +
		fill("Each flag"+p.ofNodes()+` can also be set by the environment variable PARLOR_FLAG_NAME, or by a
		line "flag-name = value" in the file of --config. Flags have precedence over the
		environment, and the environment over the file.`)
}

// ofNodes limits the sentence about flags to those of a node if the program has others.
func (p Program) ofNodes() string {
	if p.Flags == nil {
		return ""
	}
	return " of a node"
}

func fill(text string) string { return strings.Join(cli.Wrap(text, aboutWidth), "\n") }

// printHelp prints the program's own flags and then those of every node, in the order of the table,
// where the most common ones come first.
func printHelp(w io.Writer, fs *cli.FlagSet, own *flag.FlagSet, table []setting) {
	docs := make([]cli.FlagDoc, 0, len(table))
	for _, s := range table {
		docs = append(docs, cli.FlagDoc{Name: s.key, Value: s.value, Text: s.help, Default: s.def})
	}
	if own.Lookup(checkKey) == nil {
		docs = append(docs, cli.FlagDoc{Name: checkKey, Text: checkHelp, Default: "false"})
	}
	heading := "Flags"
	ownDocs := cli.Docs(own)
	if len(ownDocs) > 0 {
		heading = "Flags of every node"
	}
	fs.Intro(w)
	cli.PrintFlags(w, "Flags of "+fs.Name(), ownDocs)
	cli.PrintFlags(w, heading, docs)
}
