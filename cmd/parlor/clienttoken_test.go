package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cmd/serve/cli"
	"github.com/parlor-sse/parlor/httpfront/auth"
)

// TestTokenFile checks that all commands send the token, and read its file again for each request.
func TestTokenFile(t *testing.T) {
	var shown []string
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		shown = append(shown, r.Header.Get("Authorization"))
		w.WriteHeader(http.StatusUnauthorized)
		_, _ = w.Write([]byte(`{"success":false,"error":"token_expired","message":"The token has expired."}`))
	}))
	t.Cleanup(s.Close)
	file := filepath.Join(t.TempDir(), "token")
	for i, args := range [][]string{{"rooms"}, {"members"}, {"publish", "a", "{}"}, {"tail", "a"}} {
		token := strings.Repeat("t", i+1)
		if err := os.WriteFile(file, []byte(token+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		shown = nil
		var stdout, stderr strings.Builder
		code := run(t.Context(), args, process{
			stdin: strings.NewReader(""), stdout: &stdout, stderr: &stderr,
			environ: []string{`PARLOR_SERVER="` + s.URL + `"`, "PARLOR_TOKEN_FILE=" + file + "\r"}, // as docker run --env-file has them
		})
		if code == cli.ExitOK || len(shown) == 0 || shown[0] != "Bearer "+token || !strings.Contains(stderr.String(), "token_expired") {
			t.Errorf("%v: code %d, shown %q, said %q", args, code, shown, stderr.String())
		}
	}
}

// TestTokenIsNotShown uses files and values that are not tokens. The commands must not send or
// print them.
func TestTokenIsNotShown(t *testing.T) {
	secret := "eyJhbGciOiJIUzI1NiJ9." + strings.Repeat("c2VjcmV0", 20)
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("password "+secret), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, command := range [][]string{{"rooms"}, {"publish", "a", "b"}, {"tail", "a"}} {
		for _, path := range []string{file, secret, secret[21:], "nowhere"} {
			got := parlor(t, command, "PARLOR_TOKEN_FILE="+path, "PARLOR_SERVER=http://127.0.0.1:1")
			if got.code != cli.ExitUsage || !strings.HasPrefix(got.stderr, "parlor "+command[0]+": PARLOR_TOKEN_FILE: ") || strings.Contains(got.stderr, secret[21:]) {
				t.Errorf("%v: %+v", command, got)
			}
		}
	}
	got := parlor(t, []string{"rooms", "--server", "https//ann:secret@example.com"})
	if got.code != cli.ExitUsage || strings.Contains(got.stderr, "secret") {
		t.Errorf("a password in a URL: %+v", got)
	}
}

// TestInvalidTokenFile uses files without exactly one token.
func TestInvalidTokenFile(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"empty": "\n", "two": "a b\n", "long": strings.Repeat("a", 9<<10)} {
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := auth.ReadTokenFile(file); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
	if _, err := auth.ReadTokenFile(filepath.Join(dir, "none")); err == nil {
		t.Error("no file: no error")
	}
}
