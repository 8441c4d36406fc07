package browsertest

import "testing"

func TestConsoleLooksInside(t *testing.T) {
	t.Parallel()
	_, b := openConsole(t)
	b.untilState("open")
	b.Click("#inside summary")
	b.Until(`/owner.*replicas.*subscriber/s.test(document.getElementById("inside-list").textContent)`)
	b.Click("#request-form button")
	b.Until(`document.getElementById("request-answer").textContent.startsWith("404")`) // the room has no code
}
