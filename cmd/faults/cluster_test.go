package main

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
)

func TestReadReplicas(t *testing.T) {
	const lines = `{"kind":"room","room":"a","id":"7-2","damaged":false,"lineage":[{"epoch":7,"first":1}],"history":[{"id":"7-1","sha256":"x"},{"id":"7-2","sha256":"y"}],"fence":{"accepted":9}}
{"kind":"room","room":"b","id":"7-1","damaged":true,"lineage":[],"history":[],"fence":null}
{"kind":"room","room":"other","id":"7-1"}
{"directory":"d","rooms":3,"damaged":1}`
	read := func(script string) ([]history.Replica, error) {
		path := filepath.Join(t.TempDir(), "program")
		if err := os.WriteFile(path, []byte("#!/bin/sh\n"+script), 0o755); err != nil {
			t.Fatal(err)
		}
		return readReplicas(t.Context(), &node{Name: "n1", Program: path}, []string{"a", "b", "c"})
	}
	for name, exit := range map[string]string{"intact": "0", "damaged": "1"} {
		got, err := read("cat <<EOF\n" + lines + "\nEOF\nexit " + exit)
		want := []history.Replica{
			{Node: "n1", Room: "a", Last: "7-2", Accepted: 9, Epochs: []uint64{7}, Messages: []history.Stored{{ID: "7-1", SHA: "x"}, {ID: "7-2", SHA: "y"}}},
			{Node: "n1", Room: "b", Last: "7-1", Damaged: true},
		}
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v, want %+v", name, got, err, want)
		}
	}
	for script, want := range map[string]string{
		"echo no such directory >&2; exit 1": "no such directory", "echo '{}'; exit 2": "exit status 2", "echo hello": "invalid output",
	} {
		if _, err := read(script); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", script, err, want)
		}
	}
}
