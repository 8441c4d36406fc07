// Command faults tests what a cluster promises. It starts clusters of real processes, causes faults
// while clients publish and listen, and then checks every promise. The check uses what the clients
// have received, and what the disks hold at the end.
//
//	go run ./cmd/faults -faults all -seed 7
//
// Each fault gets a new cluster. The nodes run in network namespaces if the machine allows it, so
// that links can be cut; otherwise they run on loopback addresses. The exit code is 1 if a promise
// was broken. Then the directory of the run is kept. It contains the logs of the nodes, and a
// history that -recheck can check again.
//
// Start to read in run.go, which has the phases of one run, and in faults.go, which lists the faults.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/parlor-sse/parlor/cmd/faults/internal/checker"
	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
	"github.com/parlor-sse/parlor/cmd/faults/internal/network"
	"github.com/parlor-sse/parlor/cmd/faults/internal/report"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
)

// errBroken means that a promise was broken. The report says which one.
var errBroken = errors.New("promises were broken")

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	os.Exit(command(ctx, os.Args[1:]))
}

// command runs the program and returns its exit code. If namespaces are wanted and available, it runs
// the program again inside them.
func command(ctx context.Context, args []string) int {
	exit := func(err error) int { return cli.Report(os.Stderr, "faults", err) }
	o, err := parseOptions(args, os.Stderr)
	switch {
	case err != nil:
		return exit(err)
	case o.recheck != "":
		return exit(recheck(o.recheck))
	case o.network == networkLoopback || network.Inside():
		return exit(runAll(ctx, o))
	}
	if err := network.Available(); err != nil {
		if o.network == networkNamespaces {
			return exit(err)
		}
		fmt.Fprintf(os.Stderr, "faults: without network namespaces (%v), so faults of links are skipped\n", err)
		return exit(runAll(ctx, o))
	}
	code, err := network.Enter(ctx)
	return cmp.Or(exit(err), code)
}

// runAll runs every fault as often as the options say, and writes the report.
func runAll(ctx context.Context, o options) (err error) {
	if o.parlor, err = filepath.Abs(o.parlor); err != nil {
		return err
	}
	if _, err := os.Stat(o.parlor); err != nil {
		return fmt.Errorf("program under test: %w", err)
	}
	if o.dir == "" {
		o.dir, err = os.MkdirTemp("", "parlor-faults-")
	} else {
		o.keep = true
		o.dir, err = filepath.Abs(o.dir)
	}
	if err != nil {
		return err
	}
	var net network.Network
	if o.network != networkLoopback && network.Inside() {
		most := 0
		for _, f := range o.faults {
			most = max(most, o.forFault(f).size)
		}
		if net, err = network.NewNamespaces(most + extraNodes); err != nil {
			return fmt.Errorf("make the network: %w", err)
		}
	}
	fmt.Fprintf(os.Stderr, "seed %d, %v\n", o.seed, net)
	byFault := make([][]report.Row, len(o.faults))
	for range o.runs {
		for i, f := range o.faults {
			if ctx.Err() == nil {
				byFault[i] = append(byFault[i], runOne(ctx, o.forFault(f), f, net))
			}
		}
		o.seed++
	}
	rows := slices.Concat(byFault...)
	err = errors.Join(printRows(rows), report.Save(o.dir, rows), context.Cause(ctx))
	if o.runs > 1 {
		fmt.Print("\n", report.Text(report.Merge(rows)))
	}
	if err == nil && !o.keep {
		return os.RemoveAll(o.dir)
	}
	fmt.Fprintln(os.Stderr, "kept in", o.dir)
	return err
}

// runOne runs a fault if that is possible, and returns its row of the report.
func runOne(ctx context.Context, o options, f fault, net network.Network) report.Row {
	if why := f.missing(o.size, net); why != "" {
		fmt.Fprintf(os.Stderr, "%s: skipped: %s\n", f.name, why)
		return report.Row{Fault: f.name, Seed: o.seed, Skipped: why}
	}
	began := time.Now()
	o.dir = filepath.Join(o.dir, fmt.Sprintf("%s-%d", f.name, o.seed))
	row, err := runFault(ctx, o, f, net)
	if err != nil {
		row = report.Row{Fault: f.name, Seed: o.seed, Error: err.Error()}
	}
	if row.OK() && !o.keep {
		_ = os.RemoveAll(o.dir) // if this fails, runAll removes the rest
	} else {
		row.Dir = o.dir
	}
	fmt.Fprintf(os.Stderr, "%s, seed %d, %v: %s\n", f.name, o.seed, time.Since(began).Round(time.Second), row.Verdict())
	return row
}

// recheck checks an earlier run again. The path is that of its directory or of its history.
func recheck(path string) error {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		path = filepath.Join(path, history.FileName)
	}
	row, err := checkHistory(path)
	if err != nil {
		return err
	}
	return printRows([]report.Row{row})
}

func checkHistory(path string) (report.Row, error) {
	file, err := os.Open(path)
	if err != nil {
		return report.Row{}, err
	}
	defer file.Close()
	h, err := history.Read(file)
	if err != nil {
		return report.Row{}, err
	}
	return report.New(h, checker.Check(h)), nil
}

// printRows prints the table and all broken promises. It returns errBroken if there are any.
func printRows(rows []report.Row) error {
	fmt.Print(report.Text(rows))
	var verdict error
	for _, row := range rows {
		if row.OK() {
			continue
		}
		verdict = errBroken
		fmt.Printf("\n%s, seed %d: %s\n", row.Fault, row.Seed, row.Verdict())
		if row.Dir != "" {
			fmt.Printf("  kept in %s\n", row.Dir)
		}
		if row.Result == nil {
			continue
		}
		for _, v := range row.Result.Violations {
			fmt.Printf("  %v\n", v)
		}
	}
	return verdict
}
