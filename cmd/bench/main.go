// Command bench compares Parlor with the floor: the simplest possible server of event streams,
// which shows the limit of the machine. Otherwise it does the same as parlor bench.
//
//	go run ./cmd/bench ./parlor --scenarios fanout
package main

import (
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/parlor-sse/parlor/cmd/internal/bench"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
)

// floorRole is the argument that makes this program run as the floor server.
const floorRole = "--role=floor"

func main() {
	ctx, stop := cli.UntilSignal()
	code := cli.Report(os.Stderr, "bench", run(ctx, os.Args[1:]))
	stop()
	os.Exit(code)
}

func run(ctx context.Context, args []string) error {
	if slices.Equal(args, []string{floorRole}) {
		return serveFloor()
	}
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program: %w", err)
	}
	if len(args) == 0 {
		return cli.Usagef("the first argument is the path of the program parlor")
	}
	p := bench.Program{Name: "bench PARLOR", Self: []string{self, "-"}, Parlor: args[0], Baselines: []bench.Peer{floor(self)}}
	return p.Main(ctx, args[1:], os.Stdout, os.Stderr)
}
