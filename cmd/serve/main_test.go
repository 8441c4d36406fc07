package serve

import (
	"context"
	"os"
	"testing"

	"go.uber.org/goleak"

	"github.com/parlor-sse/parlor/cluster/clustertest/leaks"
	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
)

// The workers of fasthttp end some time after the last connection, so they do not count as leaks.
func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		Main(slowToStop())
	}
	leaks.Main(m, goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.(*workerPool).Start.func2"),
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.updateServerDate.func1"))
}

// result is the result of a program's run.
type result struct {
	err            error
	code           int
	stdout, stderr string
}

// run runs a program until it ends by itself or because of ctx.
func run(ctx context.Context, p Program, args ...string) result {
	var stdout, stderr proctest.Output
	err := Run(ctx, p, args, &stdout, &stderr)
	code := cli.Report(&stderr, p.name(), err)
	return result{err, code, stdout.String(), stderr.String()}
}

// onlyEnv returns an environment without the variables of the test process.
func onlyEnv(environ []string) []string { return append([]string{}, environ...) }
