package actors_test

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestManualHasSignatures checks that the manual shows all that a room's code and its tests can
// call, exactly as it is declared.
func TestManualHasSignatures(t *testing.T) {
	read := func(name string) string {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	manual := read("README.md")
	exported := regexp.MustCompile(`(?m)^func (?:\(\w+ \*[A-Z]\w*\) )?([A-Z].*?) \{`)
	for _, file := range []string{"context.go", "storage.go", "stub.go", "work.go", "handler.go", "names.go", "actorstest/actorstest.go"} {
		for _, found := range exported.FindAllStringSubmatch(read(file), -1) {
			signature := found[1]
			if signature != "Value(key any) any" && !strings.Contains(manual, "`"+signature+"`") { // every context.Context has Value
				t.Errorf("README.md lacks `%s` of %s", signature, file)
			}
		}
	}
}
