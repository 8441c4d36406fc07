package browsertest

import (
	"encoding/json"
	"strings"
	"testing"
)

// hostile is text that has an effect if it is treated as HTML or as a script.
const hostile = `<img src=x onerror="window.trouble.push('image')"><script>window.trouble.push('script')</script>` +
	`"'--></textarea></pre><iframe srcdoc="<script>parent.trouble.push('frame')</script>"></iframe><a href="javascript:alert(1)">x</a>`

// hostileObject returns a JSON object with the hostile text in all strings, without unnecessary
// escapes.
func hostileObject(t *testing.T) string {
	t.Helper()
	var object strings.Builder
	enc := json.NewEncoder(&object)
	enc.SetEscapeHTML(false)
	err := enc.Encode(map[string]any{
		"message": hostile, "data": map[string]any{hostile: []string{hostile}}, hostile: hostile, "__proto__": hostile,
	})
	if err != nil {
		t.Fatal(err)
	}
	return object.String()
}

func TestConsoleRunsNothingItIsSent(t *testing.T) {
	t.Parallel()
	s, b := openConsole(t, "--update", "200ms")
	object := hostileObject(t)
	s.Publish("kitchen", object)
	b.enterRoom("kitchen")                        // replayed
	publishEvent(s, "kitchen", "onerror", object) // live
	s.Publish("kitchen", `{"message":["<u>"]}`)
	b.publishes(hostile) // typed in the console
	b.Until(`document.querySelectorAll('#events [data-kind="message"]').length === 4`)
	b.showsAsText("#events")
	b.Click("#details")
	if text := b.Text("#events"); !strings.Contains(text, `"__proto__":"<img`) {
		t.Errorf("the details show %s, want the data unchanged", text)
	}
	b.showsAsText("#events")
	b.wantNoErrors()
}

// showsAsText checks that a place shows the hostile text as text.
func (b *browser) showsAsText(place string) {
	b.t.Helper()
	if text := b.Text(place); !strings.Contains(text, "<img src=x onerror=") {
		b.t.Errorf("%s does not show the text: %s", place, text)
	}
	var made int
	b.Run(&made, `
		const strange = "img, script, iframe, a, u, textarea";
		return [...document.querySelectorAll(arguments[0])].reduce((n, el) => n + el.querySelectorAll(strange).length, 0);`, place)
	if made != 0 {
		b.t.Errorf("%s has %d HTML elements from a message, want none", place, made)
	}
}
