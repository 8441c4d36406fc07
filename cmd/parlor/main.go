// Command parlor runs servers for Server-Sent Events in rooms, and has commands to use and manage
// them.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/parlor-sse/parlor/cmd/internal/bench"
	"github.com/parlor-sse/parlor/cmd/serve"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
)

func main() {
	ctx, stop := cli.UntilSignal()
	code := run(ctx, os.Args[1:], process{
		stdin:   os.Stdin,
		stdout:  os.Stdout,
		stderr:  os.Stderr,
		environ: os.Environ(),
	})
	stop()
	os.Exit(code)
}

// process is what a command uses of its process.
type process struct {
	stdin   io.Reader
	stdout  io.Writer
	stderr  io.Writer
	environ []string // KEY=value
}

// getenv returns an environment variable, or "" if it is not set.
func (p process) getenv(name string) string {
	for i := len(p.environ) - 1; i >= 0; i-- {
		if value, ok := strings.CutPrefix(p.environ[i], name+"="); ok {
			return value
		}
	}
	return ""
}

// run runs one command line and returns the exit code. It ends early when ctx does.
func run(ctx context.Context, args []string, p process) int {
	if len(args) == 0 {
		p.stdout = p.stderr
		_ = runHelp(ctx, nil, p)
		return cli.ExitUsage
	}
	p.stdin = interruptible{ctx, p.stdin}
	name, args := args[0], args[1:]
	switch name {
	case "-h", "-help", "--help":
		name = "help"
	case "-v", "-V", "-version", "--version":
		name = "version"
	}
	cmd, ok := findCommand(name)
	if !ok {
		return cli.Report(p.stderr, "parlor", unknownCommand(name))
	}
	err := cmd.run(ctx, args, p)
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		err = errors.New("interrupted")
	}
	return cli.Report(p.stderr, "parlor "+name, err)
}

// command is a subcommand.
type command struct {
	name    string
	summary string // one line, for the list of commands
	// arguments are the arguments that shells can complete, in the form of a flag's
	// placeholder; may be empty.
	arguments string
	// run runs the command. It returns flag.ErrHelp after printing the help, and a
	// cli.UsageError for a mistake in the command line.
	run func(ctx context.Context, args []string, p process) error
}

// commands returns the subcommands in the order of the help.
func commands() []command {
	return []command{
		{"serve", "run a server", "", runServe},
		{"publish", "send messages to a room", "", runPublish},
		{"tail", "print the events of rooms, or follow a durable stream", "", runTail},
		{"stream", "use durable streams, which keep everything", "create|append|read|list|close|delete", runStream},
		{"rooms", "list the rooms that are awake, or delete rooms", "delete", runRooms},
		{"room", "look into a room, or send a request to its code", "", runRoom},
		{"usage", "show which rooms and streams take the space", "", runUsage},
		{"purge", "remove what was deleted from all disks now", "", runPurge},
		{"members", "list the nodes of a cluster, and give up lost ones", "give-up", runMembers},
		{"health", "check whether a server is running, or ready", "", runHealth},
		{"cert", "make keys and certificates for the nodes of a cluster", "", runCert},
		{"token", "make and explain tokens for clients", "explain|secret", runToken},
		{"backup", "copy the rooms of a running server", "DIR", runBackup},
		{"restore", "make a data directory from a backup", "FILE", runRestore},
		{"recover", "restore a cluster after most of its nodes are lost", "FILE", runRecover},
		{"inspect", "check and print the data directory of a stopped server", "DIR", runInspect},
		{"bench", "measure the speed of a server", "", runBench},
		{"completion", "print a script that lets a shell complete commands", "bash|zsh|fish|powershell", runCompletion},
		{"version", "print the version of this program", "", runVersion},
		{"help", "print help for the program or for one command", "", runHelp},
	}
}

func findCommand(name string) (command, bool) {
	for _, c := range commands() {
		if c.name == name {
			return c, true
		}
	}
	return command{}, false
}

func unknownCommand(name string) error {
	var names []string
	for _, c := range commands() {
		names = append(names, c.name)
	}
	if advice := find(commandSynonyms, name); advice != "" {
		return cli.Usagef("there is no command %q%s", name, advice)
	}
	if strings.HasPrefix(name, "-") {
		return cli.Usagef("write the command before the flag %s, as in parlor serve --listen localhost:9000", name)
	}
	return cli.Usagef("there is no command %q%s; parlor help lists them", name, cli.DidYouMean(strings.ToLower(name), names))
}

func runHelp(ctx context.Context, args []string, p process) error {
	if len(args) > 0 && args[0] != "-h" && args[0] != "--help" {
		c, ok := findCommand(args[0])
		if !ok {
			return unknownCommand(args[0])
		}
		if c.name != "help" {
			return c.run(ctx, append(slices.Clone(args[1:]), "--help"), p)
		}
	}
	fmt.Fprint(p.stdout, "Parlor is a server for Server-Sent Events in rooms.\n\n"+
		"Usage:\n\n  parlor COMMAND [FLAGS] [ARGUMENTS]\n\nCommands:\n\n")
	tw := tabwriter.NewWriter(p.stdout, 0, 0, 3, ' ', 0)
	for _, c := range commands() {
		fmt.Fprintf(tw, "  %s\t%s\n", c.name, c.summary)
	}
	tw.Flush()
	fmt.Fprint(p.stdout, "\nparlor COMMAND --help describes a command and its flags. To try Parlor:\n\n"+
		"  parlor serve &\n  parlor tail lobby &\n  parlor publish lobby Hello\n\n"+
		"Exit codes: 0 for success, 1 for an error, 2 for a mistake in the command line\nor the configuration.\n")
	return nil
}

// synonym has words that people know from other programs, and what to write here.
type synonym struct{ words, advice string }

// find returns what to write instead of a word, to be added to an error, or "".
func find(all []synonym, word string) string {
	for _, other := range all {
		if slices.Contains(strings.Fields(other.words), strings.ToLower(word)) {
			return ": " + other.advice
		}
	}
	return ""
}

var commandSynonyms = []synonym{
	{"start run server up daemon hub", "write parlor serve"},
	{"stop restart down kill quit shutdown", "Ctrl-C or SIGTERM ends a server"},
	{"pub send post emit broadcast push notify message", "write parlor publish ROOM MESSAGE"},
	{"subscribe sub listen connect follow watch consume monitor events log logs", "write parlor tail ROOM"},
	{"history messages", "write parlor tail ROOM --replay all"},
	{"list ls ps channels topics", "write parlor rooms"},
	{"du df size sizes space top", "write parlor usage"},
	{"compact vacuum gc scrub", "write parlor purge"},
	{"streams", "write parlor stream list"},
	{"node nodes cluster peers", "write parlor members"},
	{"ping status healthcheck healthz ready", "write parlor health"},
	{"jwt auth login gentoken gensubtoken", "write parlor token"},
	{"genkey gensecret secret keygen", "write parlor token secret --out FILE"},
	{"checktoken", "write parlor token explain TOKEN"},
	{"config checkconfig configtest validate test", "write parlor serve --check"},
	{"genconfig init", "parlor serve --check prints all settings in the form of a configuration file"},
	{"benchmark", "write parlor bench"},
}

// Flags of other programs, and what to write here.
var (
	publishSynonyms = []synonym{
		{"--room --topic --channel --stream --r --c", "write the room without a flag, as in parlor publish ROOM MESSAGE"},
		{"--message --msg --data --body --payload --m --d", "write the message without a flag, as in parlor publish ROOM MESSAGE"},
		{"--file --input --f --i", "read the file as standard input, as in parlor publish ROOM - < FILE"},
		{"--type --name", "write --event NAME"},
	}
	tailSynonyms = []synonym{
		{"--room --topic --channel --r --c", "write rooms without a flag, as in parlor tail ROOM"},
		{"--follow --f", "parlor tail follows rooms without it"},
		{"--lines --limit --history --n", "write --replay N to begin with N kept messages, or --count N to end after N"},
		{"--since --id --last-event-id --lasteventid", "write --from ID"},
	}
	serverSynonyms = []synonym{
		{"--url --host --port --addr --address --hub --p --s --u", "write --server http://HOST:PORT"},
		{"--token --jwt --auth --bearer --password --a", "save the token in a file, and write --token-file FILE"},
	}
)

// runServe runs a node without rooms and routes of its own.
func runServe(ctx context.Context, args []string, p process) error {
	serve.OwnProcess()
	err := serve.Run(ctx, serve.Program{Environ: p.environ}, args, p.stdout, p.stderr)
	if err == flag.ErrHelp { // but not after --check, whose error wraps it
		cli.PrintExamples(p.stdout, serveExamples)
	}
	return err
}

const serveExamples = `parlor serve
parlor serve --listen 0.0.0.0:8080 --jwt-key-file tokens.key
PARLOR_HISTORY=100 parlor serve --config parlor.conf`

func runBench(ctx context.Context, args []string, p process) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program: %w", err)
	}
	return bench.Program{Name: "parlor bench", Self: []string{self, "bench"}, Parlor: self}.Main(ctx, args, p.stdout, p.stderr)
}

func runVersion(_ context.Context, args []string, p process) error {
	fs := cli.NewFlagSet("parlor version", "", "Prints the version of this program, the commit it was built from, and the Go\nrelease it was built with.")
	if _, err := fs.Parse(args, 0, 0, p.stdout); err != nil {
		return err
	}
	info, _ := debug.ReadBuildInfo()
	fmt.Fprintln(p.stdout, versionLine(info))
	return nil
}

// version returns the program's version, or "dev".
func version() string {
	info, _ := debug.ReadBuildInfo()
	return cli.Version(info)
}

// versionLine describes a build; info may be nil.
func versionLine(info *debug.BuildInfo) string {
	line := "parlor " + cli.Version(info)
	if info != nil {
		settings := make(map[string]string, len(info.Settings))
		for _, s := range info.Settings {
			settings[s.Key] = s.Value
		}
		if rev := settings["vcs.revision"]; rev != "" {
			line += " commit " + rev
			if settings["vcs.modified"] == "true" {
				line += " (modified)"
			}
			if t := settings["vcs.time"]; t != "" {
				line += " of " + t
			}
		}
	}
	return fmt.Sprintf("%s %s %s/%s", line, runtime.Version(), runtime.GOOS, runtime.GOARCH)
}
