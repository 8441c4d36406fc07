package e2e_test

import (
	"flag"
	"os"
	"runtime"
	"strconv"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest"
)

// binary is the program under test.
var binary string

func TestMain(m *testing.M) {
	// These tests wait most of the time. So by default, twice as many of them run at the same time
	// as there are processors. With the race detector, their nodes need all processor time.
	flag.Parse()
	chosen := false
	flag.Visit(func(f *flag.Flag) { chosen = chosen || f.Name == "test.parallel" })
	if !chosen && !proctest.Race {
		_ = flag.Set("test.parallel", strconv.Itoa(2*runtime.GOMAXPROCS(0)))
	}
	os.Exit(proctest.Main(m, func(dir string) (err error) {
		binary, err = proctest.BuildIn(dir, "github.com/parlor-sse/parlor/cmd/parlor")
		return err
	}))
}

// parlor starts the program under test.
func parlor(t *testing.T, args ...string) *proctest.Process {
	t.Helper()
	return proctest.Start(t, proctest.Command(t, binary, args...))
}
