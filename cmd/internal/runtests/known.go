package main

import (
	"fmt"
	"os"
	"strings"
)

// readKnown reads the list of known failures. Each line has a setting of the environment, a package,
// a test and the reason:
//
//	TEST_CONNECTION=http2 httpfront TestBodyTimeout The answer 408 never arrives.
//
// It returns the reasons of the lines whose setting holds for this run. A setting of "-" always holds.
func readKnown(path string) (map[testID]string, error) {
	known := make(map[testID]string)
	if path == "" {
		return known, nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	for i, line := range strings.Split(string(text), "\n") {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(line, "#") {
			continue
		}
		name, value, isSetting := strings.Cut(fields[0], "=")
		if len(fields) < 4 || !isSetting && name != "-" {
			return nil, fmt.Errorf("%s:%d: want NAME=VALUE or -, a package, a test and a reason", path, i+1)
		}
		if !isSetting || os.Getenv(name) == value {
			known[testID{fields[1], fields[2]}] = strings.Join(fields[3:], " ")
		}
	}
	return known, nil
}
