package e2e_test

import (
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest"
)

// refused runs a server that can't start. It returns the exit code and the output.
func refused(t *testing.T, env []string, args ...string) (code int, said string) {
	t.Helper()
	cmd := proctest.Command(t, binary, append([]string{"serve", "--listen", "127.0.0.1:0", "--admin", "127.0.0.1:0"}, args...)...)
	cmd.Env = append(cmd.Env, env...)
	p := proctest.Start(t, cmd)
	code = p.Wait().ExitCode()
	if out := p.Stdout.String(); out != "" {
		t.Errorf("standard output has %q, want nothing", out)
	}
	return code, p.Stderr.String()
}

// TestSecondProcess checks that only one process can use a data directory.
func TestSecondProcess(t *testing.T) {
	t.Parallel()
	s := start(t)
	st := s.Open("/connect?room=a")
	st.Want(s.Publish("a", `{"n":1}`))

	code, said := refused(t, nil, "--data", s.Data)
	if code != 2 || strings.Count(said, "\n") != 1 || !strings.Contains(said, "data: ") || !strings.Contains(said, s.Data) {
		t.Errorf("a second process ended with %d and said %q, want 2 and a sentence about %s", code, said, s.Data)
	}

	next := s.Publish("a", `{"n":2}`)
	st.Want(next)
	s.Kill()
	s.Run()
	s.Open("/connect?room=a&replay=1").Want(next)
}

// TestAddressTaken checks that a server reports an address that is in use, and that the server
// which uses it still works.
func TestAddressTaken(t *testing.T) {
	t.Parallel()
	s := start(t)
	for flag, addr := range map[string]string{"--listen": s.Public, "--admin": s.Admin} {
		code, said := refused(t, nil, flag, addr, "--data", t.TempDir())
		if code == 0 || strings.Count(said, "\n") != 1 || !strings.Contains(said, addr) {
			t.Errorf("%s: ended with %d and said %q, want a sentence about %s", flag, code, said, addr)
		}
	}
	s.Publish("a", `{}`)
}

// TestReadyDescriptorIsNotOpen checks that --ready-fd is refused if the descriptor is not open.
// Later the same number could belong to a file or a socket of the server.
func TestReadyDescriptorIsNotOpen(t *testing.T) {
	t.Parallel()
	for _, fd := range []string{"5", "6", "99"} {
		p := parlor(t, "serve", "--listen", "127.0.0.1:0", "--admin", "127.0.0.1:0", "--data", t.TempDir(), "--ready-fd", fd)
		wait.Until(t, "the server has ended or serves", func() bool {
			return p.Ended() || strings.Contains(p.Stderr.String(), "msg=serving")
		})
		_ = p.Cmd.Process.Kill()
		state, said := p.Wait(), p.Stderr.String()
		if state.ExitCode() != 2 || strings.Count(said, "\n") != 1 || !strings.Contains(said, "ready-fd: ") {
			t.Errorf("--ready-fd %s: ended with %v and said %.300q, want 2 and a sentence about ready-fd", fd, state, said)
		}
	}
}
