package main

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/chromium"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestProgram uses the chats of this folder and of the folder node, all at one cluster.
func TestProgram(t *testing.T) {
	programs := buildNodePrograms(t)
	c := nodetest.StartCluster(t, proctest.Build(t, "."), 3)
	withoutClients(t, c)
	b, n := chromium.Start(t), c.Nodes[0]
	inBrowser(t, c, b, n.URL("/"), func() string { return "ai-chat/lobby/1" })

	programs.wait()
	finish := askWithFetch(t, b.NewTab(programs.start("fetch.js", n)))
	page := programs.start("server.js", n)
	inBrowser(t, c, b, page, func() string { return newestAnswer(t, page) })
	regenerate(t, b.NewTab(page))
	finish()
	programs.replaceRedis(n)
}

// withoutClients kills the owner of the room during an answer. Another node must continue it, although
// no client listens to the room.
func withoutClients(t *testing.T, c *nodetest.Cluster) {
	owner := c.Owner("ai-chat", "empty")
	other := c.Others(owner)[0]
	other.Post("/rooms/empty/fetch/?kind=ai-chat", "Who is there?", nil)
	waitForText(t, other, " 10 ")
	owner.Kill()
	for _, part := range []string{" 20 ", " 80 ", " 140 "} { // for a slow machine, each has its own time
		waitForText(t, other, part)
	}
	if text, want := waitForText(t, other, end), answerTo("Who is there?")+end; text != want {
		t.Errorf("the answer is %q, want %q", text, want)
	}
	owner.Run()
	c.WaitStable()
}

const end = "<end>" // stands for the end of a closed stream

// waitForText waits until the first answer has this part, and returns the answer.
func waitForText(t *testing.T, n *nodetest.Node, part string) (text string) {
	t.Helper()
	wait.Eventually(t, "the answer has "+part, func() error {
		a, err := n.Ask(http.MethodGet, "/v1/stream/ai-chat/empty/1", "", "")
		if text = string(a.Body); a.Header.Get("Stream-Closed") != "" {
			text += end
		}
		if err != nil || !strings.Contains(text, part) {
			return fmt.Errorf("%v, %d: it ends with %q", err, a.Status, text[max(0, len(text)-20):])
		}
		return nil
	})
	return text
}

// inBrowser reloads a page, opens a second window and kills the owner of the stream, all during one
// answer. Then it stops another answer. The function stream returns the path of the first answer.
func inBrowser(t *testing.T, c *nodetest.Cluster, b *chromium.Browser, page string, stream func() string) {
	first := b.NewTab(page)
	ask(first, "Is anything <b>missing</b>?")
	first.UntilText(".answer", " 10 ")
	first.Run(nil, "location.reload();")
	first.UntilText(".answer", " 20 ")
	second := b.NewTab(page)
	second.UntilText(".answer", " 30 ")
	owner := c.UsualOwner(durable.KindName, actors.RoomFor(stream()))
	owner.Kill()
	if strings.HasSuffix(second.Text(".answer"), " 200") {
		t.Log("the machine is slow: the answer was complete before the node was killed")
	}
	owner.Run()
	for _, part := range []string{" 60 ", " 110 ", " 160 "} {
		second.UntilText(".answer", part)
	}
	first.CheckLayout("ai-chat")
	whole := answerTo("Is anything <b>missing</b>?")
	waitForAnswers(t, first, whole)
	waitForAnswers(t, second, whole)

	ask(second, "Again")
	first.Until(`document.querySelectorAll(".answer")[1]?.textContent.includes(" 10 ")`)
	first.Click(".stop:not([hidden])")
	first.Until(`document.querySelectorAll(".answer").length === 2 && !document.querySelector(".stop:not([hidden])")`)
	stopped := first.Texts(".answer")[1]
	if again := answerTo("Again"); stopped == again || !strings.HasPrefix(again, stopped) {
		t.Errorf("the answer that was stopped is %q, want only its beginning", stopped)
	}
	waitForAnswers(t, second, whole, stopped)
	first.Run(nil, "location.reload();")
	waitForAnswers(t, first, whole, stopped)
	first.WantNoPageErrors("network error") // the package of Durable Streams reports that a node was killed
	second.WantNoPageErrors("network error")
	first.Close()
	second.Close()
}

// regenerate replaces the answer that inBrowser has stopped. After a reload, the page has only the new one.
func regenerate(t *testing.T, tab *chromium.Tab) {
	tab.Until(`document.querySelector('[data-end="stopped"]') && document.querySelector("#again")`)
	first := tab.Texts(".answer")[0]
	tab.Click("#again")
	tab.Until(`document.querySelectorAll(".answer")[1]?.textContent.endsWith(" 200")`)
	waitForAnswers(t, tab, first, answerTo("Again"))
	tab.Run(nil, "location.reload();")
	tab.Until(`document.querySelectorAll('[data-end="done"]').length === 2`)
	waitForAnswers(t, tab, first, answerTo("Again"))
	tab.WantNoPageErrors()
}

func ask(tab *chromium.Tab, question string) {
	tab.Write("#question", question)
	tab.Click("#send")
}

// waitForAnswers waits until the page shows exactly these answers, none of which is still written.
func waitForAnswers(t *testing.T, tab *chromium.Tab, answers ...string) {
	t.Helper()
	tab.Until(`document.querySelectorAll(".answer").length === arguments[0] && !document.querySelector(".stop:not([hidden])")`, len(answers))
	for i, got := range tab.Texts(".answer") {
		if got != answers[i] {
			t.Errorf("answer %d is %q, want %q", i+1, got, answers[i])
		}
	}
}
