package main

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest/chromium"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

const isOpen = `document.getElementById("state").dataset.state === "open"`

// join opens the page in a new tab and joins the room.
func join(b *chromium.Browser, n *nodetest.Node, name string) *chromium.Tab {
	tab := b.NewTab(n.URL("/"))
	tab.Write("#name", name)
	tab.Click("#join button")
	tab.Until(isOpen)
	return tab
}

func say(tab *chromium.Tab, text string) {
	tab.Write("#text", text)
	tab.Click("#say button")
}

// waitForMessages waits until the page shows exactly these messages, in this order.
func waitForMessages(t *testing.T, tab *chromium.Tab, messages ...string) {
	t.Helper()
	wait.Eventually(t, fmt.Sprintf("the page shows %q", messages), func() error {
		var lines []string
		tab.Run(&lines, `return [...document.querySelectorAll("#messages [data-n]")].map(
			(item) => item.querySelector("b").textContent + ": " + item.querySelector("p").textContent);`)
		if !slices.Equal(lines, messages) {
			return fmt.Errorf("it shows %q", lines)
		}
		return nil
	})
}

// browser lets two people chat in two tabs. One tab is closed, and the program is killed and
// started again.
func browser(t *testing.T, program string) {
	b := chromium.Start(t)
	n := nodetest.Start(t, program)
	ada := join(b, n, "ada")
	ada.UntilText("#people", "ada (you)")
	bob := join(b, n, "bob")
	bob.UntilText("#count", "2 people")
	ada.UntilText("#messages", "bob joined")
	ada.UntilText("#people", "bob")

	const hostile = `<img src=x onerror=alert(1)><script>alert(2)</script>`
	say(ada, "Hello, Bob")
	waitForMessages(t, bob, "ada: Hello, Bob")
	say(bob, hostile)
	waitForMessages(t, ada, "ada: Hello, Bob", "bob: "+hostile)
	if len(ada.Texts("#messages img")) > 0 {
		t.Error("a message became HTML")
	}
	ada.CheckLayout("chat open")

	// The page shows why a message is refused, and sends the next one.
	say(ada, " . ")
	ada.Run(nil, `document.getElementById("text").maxLength = 1000;`)
	say(ada, strings.Repeat("x", 501))
	ada.Until(`document.querySelector("#unsent .failed")?.title.includes("501 characters")`)

	bob.Close()
	ada.UntilText("#messages", "bob left")
	ada.UntilText("#count", "1 person")

	n.Kill()
	ada.Until(`document.getElementById("state").dataset.state === "waiting"`)
	say(ada, "Anybody?")
	ada.UntilText("#unsent", "Anybody?")
	n.Run()
	ada.Until(isOpen)
	want := []string{"ada: Hello, Bob", "bob: " + hostile, "ada: .", "ada: Anybody?"}
	waitForMessages(t, ada, want...)
	ada.Run(nil, "location.reload();")
	waitForMessages(t, ada, want...)
	ada.WantNoPageErrors()
}

// browserAway disconnects a page until messages are trimmed, and then reconnects it to a room that
// has lost its data. The page must report both, and show the remaining messages.
func browserAway(t *testing.T, program string) {
	b := chromium.Start(t)
	n := nodetest.Start(t, program, "--history", "2")
	ada := join(b, n, "ada")
	say(ada, "0")
	waitForMessages(t, ada, "ada: 0")
	n.Kill()
	n.RunHidden(func(hidden *nodetest.Node) {
		for i := range 5 {
			hidden.Post(speak, fmt.Sprintf(`{"from":"bob","message":"%d"}`, i+1), nil)
		}
	})
	n.Run()
	ada.UntilText(".divider", "You missed 3 events")
	waitForMessages(t, ada, "ada: 0", "bob: 1", "bob: 2", "bob: 3", "bob: 4", "bob: 5")
	ada.CheckLayout("chat gap")

	n.Kill()
	n.LoseData()
	n.Run()
	ada.UntilText(".divider", "starts again")
	if a, err := n.Ask(http.MethodPost, speak, "", `{"from":"bob","message":"anew"}`); err != nil || a.Status != http.StatusOK {
		t.Fatal(a, err)
	}
	waitForMessages(t, ada, "bob: anew")
	ada.WantNoPageErrors()
}
