package main

import (
	"fmt"
	"net/http"
	"sync"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// inTurn lets users without a stream subscribe one after the other. The first one gets an answer,
// although there are always new ones.
func inTurn(t *testing.T, program string) {
	n := nodetest.Start(t, program)
	answers := make(chan string, 1)
	ask := func(user string) string {
		a, err := requestTo(t, n, http.MethodPost, "/api/sse/subscribe", tokenOf(t, user), `{"topics":["events"]}`)
		return fmt.Sprint(a.Status, err)
	}
	var group sync.WaitGroup
	defer group.Wait()
	group.Go(func() { answers <- ask("first") })
	others := 0
	wait.Eventually(t, "the first is answered", func() error {
		select {
		case got := <-answers:
			if got != fmt.Sprint(http.StatusOK, error(nil)) {
				t.Errorf("the first subscription got %s, want 200", got)
			}
			return nil
		default:
		}
		others++
		user := fmt.Sprint("user", others)
		group.Go(func() { ask(user) })
		return fmt.Errorf("%d others came meanwhile", others)
	})
}

// delayedAnswersLost kills each node in turn, including the one with the delayed answers. All
// clients get an answer.
func delayedAnswersLost(t *testing.T, program string) {
	c := nodetest.StartCluster(t, program, 3)
	for _, victim := range c.Nodes {
		others := c.Others(victim)
		answers := make(chan string, 20)
		for i := range cap(answers) {
			go func() {
				a, err := requestTo(t, others[i%2], http.MethodPost, "/api/sse/subscribe", tokenOf(t, fmt.Sprint("user", i)), `{"topics":["events"]}`)
				answers <- fmt.Sprint(a.Status, err)
			}()
		}
		untilStats(t, others[0], `{"totalClients":0,"totalTopics":0,"topics":{}}`)
		victim.Kill()
		for range cap(answers) {
			if got := <-answers; got != fmt.Sprint(http.StatusOK, error(nil)) {
				t.Errorf("subscribe while %s is killed: got %s, want 200", victim.Name, got)
			}
		}
		c.WaitStable() // the cluster must notice this crash before the next one
		victim.Run()
		c.WaitStable()
	}
}
