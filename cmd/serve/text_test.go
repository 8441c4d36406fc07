package serve

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"
)

// TestValuesAsWritten reads lines as people write them, and lines in other formats. The expected
// text is the output of --check or a part of the error.
func TestValuesAsWritten(t *testing.T) {
	t.Setenv("HOME", "/home/ann")
	for line, want := range map[string]string{
		`data = "/var/lib/parlor"`:                  `/var/lib/parlor`,
		`data = '/var/lib/my rooms' # with a space`: `/var/lib/my rooms`,
		`data = “/var/lib/parlor”`:                  `/var/lib/parlor`,
		`data = "/srv/rooms # 1"`:                   `"/srv/rooms # 1"`,
		`data = '"/srv/quoted"'`:                    `'"/srv/quoted"'`,
		`data = "/var/lib/parlor`:                   `data: "/var/lib/parlor has quotes that are not one pair`,
		`data = /srv/rooms ; where they are`:        `data: "/srv/rooms ; where they are" may end with a comment: remove "; where they are"`,
		`data = "/srv/rooms"; // where they are`:    `/srv/rooms`,
		`data = ~/rooms`:                            `/home/ann/rooms`,
		`data = ${HOME}/rooms`:                      `/home/ann/rooms`,
		`data = $DATA/rooms`:                        `data: "$DATA/rooms" contains "$D", which a shell or template should have replaced`,
		`data = /srv/my%20rooms`:                    `data: "/srv/my%20rooms" contains "%20"`,
		`data: /srv/rooms`:                          `/srv/rooms`,
		`export PARLOR_DATA=/srv/rooms`:             `/srv/rooms`,
		`--data /srv/rooms`:                         `/srv/rooms`,
		`data => /srv/rooms`:                        `/srv/rooms`,
		`data := "/srv/rooms"`:                      `/srv/rooms`,
		`$env:PARLOR_DATA = "/srv/rooms"`:           `/srv/rooms`,
		`set PARLOR_DATA=/srv/rooms`:                `/srv/rooms`,
		`- /srv/rooms`:                              `write all values of a list after its key`,
		`{"data": "/srv/rooms"}`:                    `write each setting on its own line`,
		`data lies on the large disk`:               `config: FILE:1: "data lies on the large disk" is not of the form`,
		"data = /srv/a\u200bb":                      `invisible character`,
		"\u00a0data\t=\u00a0/srv/rooms\u200b\r":     `/srv/rooms`,

		`history = 20 ; more than usual`: `20`,
		`history = 20 // more`:           `20`,
		`"history": 20,`:                 `20`,
		`History=20`:                     `20`,
		`log_level = WARNING`:            `WARNING`,
		`admin = OFF`:                    `off`,
		`insecure`:                       `true`,
		`insecure = yes`:                 `yes`,
		`insecure = maybe`:               `insecure: "maybe" is neither true nor false`,
		`slow = Gap`:                     `Gap`,
		`durability = MEMORY`:            `memory`,
		`[admin]`:                        `config: FILE:1: "[admin]" is not of the form`,

		`listen = 9000`:                   `localhost:9000`,
		`listen = localhost`:              `localhost:8080`,
		`listen = ::1`:                    `[::1]:8080`,
		`listen = http://127.0.0.1:9000/`: `127.0.0.1:9000`,
		`listen = ::1:9000`:               `listen: "::1:9000" is ambiguous: write [::1]:9000 or [::1:9000]:8080`,
		`cluster = ::1:7946`:              `[::1]:7946`,
		`cluster = 127.0.0.1`:             `cluster: "127.0.0.1" has no port`,

		`host = [a.example, "b.example"]`: `a.example, b.example`,
		`host = a.example; b.example;`:    `a.example, b.example`,
		`host = a.example b.example`:      `put commas between several values`,
		`host = [::1]`:                    `[::1]`,
		`host = a.example,,b.example`:     `host: must not be empty or have empty parts`,
		`jwt-issuer = {{ .issuer }}`:      `jwt-issuer: "{{ .issuer }}" contains "{{", which a shell or template should have replaced`,
		`port = 80`:                       `port: there is no such setting (did you mean listen?)`,
	} {
		path := writeFile(t, "parlor.conf", line+"\n")
		got := run(t.Context(), Program{Environ: onlyEnv(nil)}, "--config", path, "--check")
		found := strings.Contains(strings.ReplaceAll(got.stderr, path, "FILE"), want)
		for shown := range strings.Lines(got.stdout) {
			_, value, _ := strings.Cut(shown, " = ")
			value, origin, _ := strings.Cut(value, "  ")
			found = found || value == want && strings.TrimSpace(origin) == "# "+path+":1"
		}
		if !found {
			t.Errorf("%s\nwant %s, got %s%s", line, want, got.stderr, got.stdout)
		}
	}
}

// TestLineEnds reads files with the line ends of all systems, and flat JSON.
func TestLineEnds(t *testing.T) {
	for _, content := range []string{
		"# all of it\nhistory = 7\nidle = 30s\n", "# all of it\r\nhistory = 7\r\nidle = 30s", "# all of it\rhistory = 7\ridle = 30s\r",
		"{\n  \"history\": 7,\n  \"idle\": \"30s\"\n}\n",
	} {
		cfg, err := load(t, []string{"--config", writeFile(t, "parlor.conf", content)}, nil)
		if err != nil || cfg.history != 7 || cfg.idle != 30*time.Second {
			t.Errorf("%q: history %d, idle %s, %v", content, cfg.history, cfg.idle, err)
		}
	}
}

// TestCheckPrintsAConfiguration checks that the output of --check is a configuration file with the
// same settings.
func TestCheckPrintsAConfiguration(t *testing.T) {
	args := []string{"--data", `"x # y"`, "--host", "a.example", "--host", "[::1]:90", "--idle", "1d", "--jwt-key-file",
		writeFile(t, "key", strings.Repeat("k", 32)), "--jwt-issuer", "it's", "--check"}
	first := run(t.Context(), Program{Environ: onlyEnv(nil)}, args...)
	second := run(t.Context(), Program{Environ: onlyEnv(nil)}, "--config", writeFile(t, "parlor.conf", first.stdout), "--check")
	values := func(out string) (all []string) {
		for line := range strings.Lines(out) {
			all = append(all, strings.TrimRight(line[:strings.LastIndex(line, "#")], " "))
		}
		return all
	}
	if first.code != 0 || second.code != 0 || !reflect.DeepEqual(values(first.stdout), values(second.stdout)) {
		t.Errorf("first %+v\nthen %+v", first, second)
	}
}

func TestCheckCanBeTurnedOff(t *testing.T) {
	if _, err := load(t, []string{"--check=false"}, nil); err != nil {
		t.Errorf("--check=false: %v, want a configuration to start with", err)
	}
	if _, err := load(t, []string{"--check=maybe"}, nil); err == nil || !strings.Contains(err.Error(), "true or false") {
		t.Errorf("--check=maybe: %v, want a refusal", err)
	}
}

// TestEnvironmentAsWritten reads variables in the form that docker run --env-file passes on.
func TestEnvironmentAsWritten(t *testing.T) {
	cfg, err := load(t, nil, []string{`PARLOR_DATA="/srv/rooms"` + "\r", `PARLOR_HOST=""`, "parlor_idle=1d", "PARLOR-HISTORY=7 # more"})
	if err != nil || cfg.data != "/srv/rooms" || cfg.hosts != nil || cfg.idle != 24*time.Hour || cfg.history != 7 {
		t.Errorf("%+v, %v", cfg, err)
	}
	if _, err := load(t, nil, []string{"PARLOR_DATA=/srv/rooms # more"}); err == nil || !strings.Contains(err.Error(), "may end with a comment") {
		t.Errorf("a comment that may be a part of the name: %v", err)
	}
}

// TestDataOfALiteralName finds the data of an earlier version, which used the quotes of the value
// in the directory's name.
func TestDataOfALiteralName(t *testing.T) {
	t.Chdir(t.TempDir())
	args := []string{"--data", `"rooms"`}
	if cfg, err := load(t, args, nil); err != nil || cfg.data != "rooms" {
		t.Fatalf("%q, %v", cfg.data, err)
	}
	if err := os.Mkdir(filepath.Join(".", args[1]), 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := load(t, args, nil); err == nil || !strings.Contains(err.Error(), "move it to rooms") {
		t.Errorf("the other directory is ignored: %v", err)
	}
}
