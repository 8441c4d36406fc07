package cli

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestParse(t *testing.T) {
	fs := NewFlagSet("x", "", "")
	text := fs.String("text", "", "")
	on := fs.Bool("on", false, "")
	rest, err := fs.Parse([]string{"a", "-text", "-1", "b", "--on", "-", "--text=x=y", "--", "--on"}, 0, 9, nil)
	if err != nil || strings.Join(rest, " ") != "a b - --on" || *text != "x=y" || !*on {
		t.Errorf("rest %q, text %q, on %v, error %v", rest, *text, *on, err)
	}
	if _, err := fs.Parse([]string{"--on=false"}, 0, 9, nil); err != nil || *on {
		t.Errorf("on %v, error %v", *on, err)
	}
	if _, err := fs.Parse([]string{"--on=perhaps"}, 0, 9, nil); err == nil {
		t.Error("a boolean flag accepts any value")
	}
}

func TestParseRefuses(t *testing.T) {
	for arg, want := range map[string]string{
		"--wait=soon":   `--wait: "soon" is not a duration such as 15s`,
		"--count=many":  `--count: "many" is not a whole number`,
		"--rate=high":   `--rate: "high" is not a number`,
		"--on=perhaps":  `--on: "perhaps" is not true or false`,
		"--own=x":       `--own: "x" is not valid: never`,
		"-5 degrees":    `"-5 degrees" begins with - but is not a flag: write -- before`,
		"--cuont":       "there is no flag --cuont (did you mean --count?)",
		"--own-setting": "there is no flag --own-setting (did you mean --own?)",
	} {
		fs := NewFlagSet("x", "", "")
		fs.Duration("wait", 0, "")
		fs.Int("count", 0, "")
		fs.Float64("rate", 0, "")
		fs.Bool("on", false, "")
		fs.Func("own", "", func(string) error { return errors.New("never") })
		if _, err := fs.Parse([]string{arg}, 0, 1, nil); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: %v, want %s", arg, err, want)
		}
	}
}

func TestParseReadsDays(t *testing.T) {
	fs := NewFlagSet("x", "", "")
	ttl := fs.Duration("ttl", 0, "")
	if _, err := fs.Parse([]string{"--ttl", "30d"}, 0, 0, nil); err != nil || *ttl != 30*24*time.Hour {
		t.Errorf("%v, %v", *ttl, err)
	}
}
