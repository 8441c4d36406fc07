package e2e_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestTokensOfTheProgram creates a secret and tokens with parlor token, and checks that the server
// accepts them.
func TestTokensOfTheProgram(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "tokens.key")
	run := func(args ...string) string {
		return strings.TrimSpace(proctest.Run(t, binary, append([]string{"token"}, args...)...))
	}
	run("secret", "--out", file)
	listener := run("--key-file", file, "--sub", "ann", "--subscribe", "news-*,lobby")
	sender := run("--key-file", file, "--publish", "news-*")
	s := start(t, "--jwt-key-file", file)
	st := s.Open("/connect?room=news-1", nodetest.Bearer(listener))
	s.Token = sender
	st.Want(s.Publish("news-1", `{"n":1}`))
	var refused *nodetest.Refusal
	if _, err := s.TryPublish("room=lobby", "", "{}"); !errors.As(err, &refused) || refused.Status != 403 || refused.Outcome != "" {
		t.Errorf("publish elsewhere: got %v, want 403", err)
	}
	if said := run("explain", "--key-file", file, listener); !strings.Contains(said, "ann") || !strings.Contains(said, "news-*") {
		t.Errorf("explained as follows, want ann and news-*:\n%s", said)
	}
	secret, err := os.ReadFile(file)
	if err != nil || strings.Contains(s.Stderr.String(), strings.TrimSpace(string(secret))) {
		t.Errorf("the secret is in the log, or gone: %v", err)
	}
}
