package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// logs checks that the program logs new clients and all numbers.
func logs(t *testing.T, program string) {
	n := nodetest.Start(t, program, "--interval", "50ms")
	n.Open("/sse/test1")
	for _, want := range []string{`msg="client connected" component=numbers stream=test1`, `msg=number component=rooms room=test1`} {
		wait.Eventually(t, "the log has "+want, func() error {
			if said := n.Printed(); !strings.Contains(said, want) {
				return fmt.Errorf("it is\n%s", said)
			}
			return nil
		})
	}
}
