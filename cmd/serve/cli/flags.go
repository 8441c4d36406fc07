package cli

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"
)

// FlagSet is a flag.FlagSet with a common style: flags and arguments may be in any order, error
// messages suggest similar flags, and the help of all commands looks alike. Use it from one
// goroutine at a time.
type FlagSet struct {
	*flag.FlagSet
	synopsis string // the usage line after the name
	about    string // a description

	// Examples are command lines for the end of the help, one a line. May be empty.
	Examples string
	// Hint returns a suggestion for an unknown flag. Nil: DidYouMean.
	Hint func(name string, names []string) string
}

// NewFlagSet returns the flag set of a command, such as "parlor publish". The usage line consists
// of the name and the synopsis. The lines of about must fit a terminal.
func NewFlagSet(name, synopsis, about string) *FlagSet {
	fs := flag.NewFlagSet(name, flag.ContinueOnError)
	fs.SetOutput(io.Discard)
	return &FlagSet{FlagSet: fs, synopsis: synopsis, about: about}
}

// Parse sets the flags in args and returns the other arguments, from least to most of them. For
// --help it prints the help to w and returns flag.ErrHelp. Mistakes are a UsageError. The argument "-"
// and all arguments after "--" are not flags.
func (fs *FlagSet) Parse(args []string, least, most int, w io.Writer) ([]string, error) {
	var rest []string
	for len(args) > 0 {
		arg := args[0]
		args = args[1:]
		if arg == "--" {
			rest = append(rest, args...)
			break
		}
		if len(arg) < 2 || arg[0] != '-' {
			rest = append(rest, arg)
			continue
		}
		name, value, hasValue := strings.Cut(strings.TrimPrefix(arg[1:], "-"), "=")
		if name == "h" || name == "help" {
			fs.Help(w)
			return nil, flag.ErrHelp
		}
		f := fs.Lookup(name)
		if f == nil && !flagName.MatchString(name) {
			return nil, Usagef("%q begins with - but is not a flag: write -- before such arguments", arg)
		}
		if f == nil {
			return nil, fs.unknown(strings.TrimSuffix(arg, "="+value), name)
		}
		if !hasValue {
			if isBool(f) {
				value = "true"
			} else if len(args) > 0 {
				value, args = args[0], args[1:]
			} else {
				return nil, Usagef("--%s needs a value", name)
			}
		}
		if err := fs.set(f, value); err != nil {
			return nil, Usagef("--%s: %v", name, err)
		}
	}
	if len(rest) < least || len(rest) > most {
		return nil, Usagef("wrong number of arguments; the usage is: %s %s", fs.Name(), fs.synopsis)
	}
	return rest, nil
}

var flagName = regexp.MustCompile(`^[A-Za-z][\w-]*$`)

// set sets a flag. It replaces the error messages of package flag, and parses all durations with
// ParseDuration.
func (fs *FlagSet) set(f *flag.Flag, text string) error {
	want := ""
	if g, ok := f.Value.(flag.Getter); ok {
		switch g.Get().(type) {
		case time.Duration:
			d, err := ParseDuration(text)
			if err != nil {
				return err
			}
			text = d.String()
		case bool:
			want = "true or false"
		case int, int64, uint, uint64:
			want = "a whole number"
		case float64:
			want = "a number"
		}
	}
	err := fs.Set(f.Name, text)
	if err != nil && want != "" {
		return fmt.Errorf("%q is not %s", text, want)
	}
	if err != nil {
		return fmt.Errorf("%q is not valid: %w", text, err)
	}
	return nil
}

func isBool(f *flag.Flag) bool {
	b, ok := f.Value.(interface{ IsBoolFlag() bool })
	return ok && b.IsBoolFlag()
}

// unknown returns the error for an unknown flag.
func (fs *FlagSet) unknown(written, name string) error {
	var names []string
	fs.VisitAll(func(f *flag.Flag) { names = append(names, "--"+f.Name) })
	hint := DidYouMean
	if fs.Hint != nil {
		hint = fs.Hint
	}
	return Usagef("there is no flag %s%s", written, hint("--"+name, names))
}

const (
	leastInterval = time.Millisecond
	mostInterval  = 24 * time.Hour
)

// Interval defines a flag for a time between two events, from 1 ms to 24 h. The current value is
// the default. The text about describes it without these limits.
func Interval(fs *flag.FlagSet, value *time.Duration, name, about string) {
	fs.Var((*interval)(value), name, about+", a `DURATION` of 1ms to 24h")
}

// interval implements flag.Value.
type interval time.Duration

func (i *interval) Set(text string) error {
	d, err := ParseDuration(text)
	switch {
	case err != nil:
		return err
	case d < leastInterval || d > mostInterval:
		return errors.New("it is not a duration from 1ms to 24h, such as 2s")
	}
	*i = interval(d)
	return nil
}

func (i *interval) String() string { return time.Duration(*i).String() }

// DidYouMean returns a suggestion to print after an unknown name: the most similar one of names, or
// "".
func DidYouMean(name string, names []string) string {
	best, distance := "", 3 // with 3 changes it is another word
	for _, n := range names {
		if d := editDistance(name, n); d < distance && d < len(n) {
			best, distance = n, d
		}
	}
	for _, n := range names {
		// One is the beginning of the other, as with --token and --token-file.
		if best == "" && (strings.HasPrefix(n, name+"-") || strings.HasPrefix(name, n+"-")) {
			best = n
		}
	}
	if best == "" {
		return ""
	}
	return fmt.Sprintf(" (did you mean %s?)", best)
}

// editDistance returns how many bytes to insert, delete, change or swap with the next one to turn a
// into b.
func editDistance(a, b string) int {
	before, last := make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := 1; i <= len(a); i++ {
		row := make([]int, len(b)+1)
		row[0] = i
		for j := 1; j <= len(b); j++ {
			differ := 1
			if a[i-1] == b[j-1] {
				differ = 0
			}
			row[j] = min(last[j]+1, row[j-1]+1, last[j-1]+differ)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], before[j-2]+1)
			}
		}
		before, last = last, row
	}
	return last[len(b)]
}
