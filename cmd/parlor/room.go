package main

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/parlor-sse/parlor/actors/client"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
	"github.com/parlor-sse/parlor/httpfront"
)

const roomAbout = `Shows a room of a running server: its owner and replicas, stored values, alarms,
work and subscribers. That does not start the room's code. With METHOD and PATH,
it sends a request to that code instead, and prints the answer.

A token needs the right that parlor token --inspect gives. On a server without
tokens, rooms with code can only be inspected with --admin.`

const roomExamples = `parlor room lobby
parlor room --admin http://127.0.0.1:8081 --kind counter visits
parlor room --kind counter visits POST /add '{"by":2}'`

func runRoom(ctx context.Context, args []string, p process) error {
	fs := newClientFlags("parlor room", "[FLAGS] ROOM [METHOD PATH [BODY]]", roomAbout)
	fs.Examples = roomExamples
	admin := fs.String("admin", "", "`URL`: inspect at this admin address instead of --server (default: none)")
	kind := fs.String("kind", "", "`KIND` of the room (default: the default kind)")
	prefix := fs.String("prefix", "", "`TEXT`: show only the values whose keys begin with it (default: all)")
	after := fs.String("after", "", "`KEY`: show only the values after this one (default: from the first)")
	limit := fs.Int("limit", 100, "`N`: show at most N values, up to 1000")
	asJSON := fs.Bool("json", false, "print the server's answer as JSON")
	c, rest, err := fs.open(args, 1, 4, p)
	if err != nil {
		return err
	}
	route, query := "/rooms/"+url.PathEscape(rest[0]), url.Values{}
	if *kind != "" {
		query.Set("kind", *kind)
	}
	switch {
	case rest[0] == "":
		return cli.Usagef("ROOM must not be empty; parlor rooms lists them")
	case len(rest) == 2:
		return cli.Usagef("write a path after the method, as in parlor room ROOM GET /")
	case len(rest) > 2:
		return askRoom(ctx, c, route, query, rest[1:], p.stdout)
	case *admin != "":
		token := c.Token
		if c, err = newClient(*admin); err != nil {
			return cli.Usagef("--admin: %v", err)
		}
		c.Token = token
	}
	for name, value := range map[string]string{"prefix": *prefix, "after": *after, "limit": strconv.Itoa(*limit)} {
		if value != "" {
			query.Set(name, value)
		}
	}
	var in httpfront.Inspection
	if err := getJSON(ctx, c, route+"/inspect", query, &in); err != nil {
		return err
	}
	if *asJSON {
		_, err := fmt.Fprintln(p.stdout, jsonLine(in))
		return err
	}
	return printInspection(p.stdout, &in)
}

// askRoom sends a request to the room's code. words are the method, the path and perhaps a body.
func askRoom(ctx context.Context, c *client.Client, route string, query url.Values, words []string, w io.Writer) error {
	path, own, _ := strings.Cut(strings.TrimPrefix(words[1], "/"), "?")
	target := route + "/fetch/" + path + "?" + strings.Trim(query.Encode()+"&"+own, "&")
	body := strings.Join(words[2:], "")
	req, err := http.NewRequestWithContext(ctx, strings.ToUpper(words[0]), target, strings.NewReader(body))
	if err != nil {
		return cli.Usagef("%s %s is no request: %v", words[0], words[1], err)
	}
	if strings.HasPrefix(body, "{") || strings.HasPrefix(body, "[") {
		req.Header.Set("Content-Type", "application/json")
	}
	resp, err := c.Do(req)
	if err != nil {
		return plainError(c, err)
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	for line := range strings.Lines(string(answer)) {
		fmt.Fprintln(w, printable(strings.TrimSuffix(line, "\n")))
	}
	return err
}

func printInspection(w io.Writer, in *httpfront.Inspection) error {
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	line := func(what, format string, args ...any) {
		fmt.Fprintf(tw, "%s\t%s\n", what, printable(fmt.Sprintf(format, args...)))
	}
	line("room", "%s, of kind %s", in.Room, in.Kind)
	line("owner", "%s", orDash(in.Owner))
	line("replicas", "%s", orDash(strings.Join(in.Replicas, ", ")))
	line("messages", "%d kept, the newest is %s", in.History, orDash(in.ID))
	line("waiting", "%d held requests, %d calls to other rooms", in.Held, in.Calls)
	for _, a := range in.Alarms {
		text := cmp.Or(a.Name, "(without a name)") + " at " + a.At.Format(time.RFC3339)
		if a.Every > 0 {
			text += fmt.Sprintf(", every %v", time.Duration(a.Every*float64(time.Second)))
		}
		if a.Failures > 0 {
			text += fmt.Sprintf(", failed %d times", a.Failures)
		}
		line("alarm", "%s", text)
	}
	for _, work := range in.Work {
		state := "waits to be resumed"
		if work.Running {
			state = "runs"
		}
		line("work", "%s %s", work.Name, state)
	}
	for _, s := range in.Subscribers {
		line("subscriber", "user %s, client %s, at %s since %s", orDash(s.User), orDash(s.Client), s.Node, s.Since.Format(time.RFC3339))
	}
	for _, v := range in.Values {
		if v.Base64 != nil {
			v.Text = "base64 " + base64.StdEncoding.EncodeToString(v.Base64)
		}
		line("value", "%s = %s", v.Key, v.Text)
	}
	if in.MoreValues && len(in.Values) > 0 {
		line("more values", "--after %q shows them", in.Values[len(in.Values)-1].Key)
	}
	return tw.Flush()
}
