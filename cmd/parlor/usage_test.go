package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cmd/serve/cli"
)

// adminAnswering starts a server that gives one answer to all requests.
func adminAnswering(t *testing.T, answer string) string {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, answer) }))
	t.Cleanup(s.Close)
	return s.URL
}

const usageLines = `{"kind":"room","room":"u~2Fann","bytes":10,"messages":1}
{"kind":"durable.stream","room":"u~2Fann~2F1","path":"u/ann/1","bytes":2000,"values":2,"parts":1}
{"kind":"durable.stream","room":"u~2Fann~2F2","path":"u/ann/2","bytes":3000,"values":3}
{"kind":"durable.stream","room":"u~2Fbob~2F1","path":"u/bob/1","bytes":4000,"values":4,"deleted":true}
{"kind":"durable.stream","room":"u~2Fcy","path":"u/cy","bytes":1,"damaged":true}
`

func TestUsageReport(t *testing.T) {
	admin := adminAnswering(t, usageLines+`{"end":true,"complete":true}`)
	const sums = "10 bytes 1 1 0 room u/* (sum) 9.0 kB 4 0 9 durable.stream u/* (sum) (damaged)"
	const head = "SIZE COUNT MESSAGES VALUES KIND NAME "
	for flags, want := range map[string]string{
		"--top 1":           head + "4.0 kB 1 0 4 durable.stream u/bob/1 (deleted, but forks read it) " + sums,
		"--top 1 --group /": head + "5.0 kB 2 0 5 durable.stream u/ann/* " + sums,
		"--all --group / --json": `{"kind":"room","name":"u/ann","count":1,"bytes":10,"messages":1,"values":0} ` +
			`{"kind":"durable.stream","name":"u/ann/*","count":2,"bytes":5000,"messages":0,"values":5,"parts":1} ` +
			`{"kind":"durable.stream","name":"u/bob/*","count":1,"bytes":4000,"messages":0,"values":4,"deleted":true} ` +
			`{"kind":"durable.stream","name":"u/cy","count":1,"bytes":1,"messages":0,"values":0,"damaged":true}`,
	} {
		got := parlor(t, append([]string{"usage", "--admin", admin, "u/"}, strings.Fields(flags)...))
		if got.code != cli.ExitOK || strings.Join(strings.Fields(got.stdout), " ") != want {
			t.Errorf("%s: got %+v, want\n%s", flags, got, want)
		}
	}
}

func TestUsageAndPurgeFail(t *testing.T) {
	for _, tc := range []struct {
		command, answer string
		code            int
		want            string
	}{
		{"usage", usageLines, cli.ExitFailure, "the list is not complete"},
		{"usage", `{"end":true,"failed":[{"node":"n2","error":"away"}]}`, cli.ExitFailure, "node n2 was left out: away"},
		{"usage --top 0", "", cli.ExitUsage, "--top must be"},
		{"usage --streams --kind room", "", cli.ExitUsage, "either"},
		{"purge", `{"nodes":[{"node":"n1"},{"node":"n2","error":"away"}]}`, cli.ExitFailure, "on the disks of n2;"},
		{"purge", "<html>", cli.ExitFailure, "answer of POST /purge"},
	} {
		got := parlor(t, append(strings.Fields(tc.command), "--admin", adminAnswering(t, tc.answer)))
		if got.code != tc.code || !strings.Contains(got.stderr, tc.want) {
			t.Errorf("%s: got %+v, want %q", tc.command, got, tc.want)
		}
	}
}
