package e2e_test

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// TestCompletion checks the scripts of parlor completion in real shells.
func TestCompletion(t *testing.T) {
	t.Parallel()
	for shell, script := range map[string]string{
		"bash": `eval "$("$1" completion bash)"
			COMP_LINE="$1 $2" COMP_POINT=$((${#1} + 1 + ${#2}))
			_parlor; printf '%s\n' "${COMPREPLY[@]}"`,
		"fish": `$argv[1] completion fish | source; complete -C "$argv[1] $argv[2]"`,
	} {
		t.Run(shell, func(t *testing.T) {
			if _, err := exec.LookPath(shell); err != nil {
				t.Skipf("%s is not installed", shell)
			}
			for line, want := range map[string]string{
				"publ": "publish", "tail a --format ": "named", "serve --config completion_t": "completion_test.go",
			} {
				args := []string{"-c", script, binary, line}
				if shell == "bash" {
					args = slices.Insert(args, 2, "bash") // $0 of the script
				}
				out, err := exec.Command(shell, args...).CombinedOutput()
				first, _, _ := strings.Cut(strings.TrimSpace(string(out)), "\n")
				if word, _, _ := strings.Cut(first, "\t"); err != nil || word != want {
					t.Errorf("%q is completed to %q (%v), want %q", line, out, err, want)
				}
			}
		})
	}
}
