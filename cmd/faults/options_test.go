package main

import (
	"errors"
	"flag"
	"io"
	"strings"
	"testing"
)

func TestOptions(t *testing.T) {
	o, err := parseOptions(nil, io.Discard)
	if err != nil || len(o.faults) != len(faults) || o.seed == 0 || o.size != 0 {
		t.Errorf("%+v, %v", o, err)
	}
	o, err = parseOptions(strings.Fields("-faults ci,zombie -seed 7 -nodes 3 -server-args --idle=1s"), io.Discard)
	if err != nil || len(o.faults) != len(ciFaults)+1 || o.seed != 7 || len(o.serverArgs) != 1 {
		t.Errorf("%+v, %v", o, err)
	}
}

func TestOptionsRefused(t *testing.T) {
	for args, want := range map[string]string{
		"-faults nothing":       `"nothing"`,
		"-nodes -1":             "-nodes",
		"-zones -1":             "-zones",
		"-nodes 51 -replicas 8": "-replicas",
		"-rate 0":               "-rate",
		"-rooms 0":              "-rooms",
		"-subscribers 0":        "-subscribers",
		"-streams -1":           "-streams",
		"-history 1001":         "-history",
		"-duration 11m":         "-duration",
		"-runs 0":               "-runs",
		"-network air":          "-network",
		"more":                  `"more"`,
		"-unknown":              "unknown",
	} {
		if _, err := parseOptions(strings.Fields(args), io.Discard); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", args, err, want)
		}
	}
}

func TestHelp(t *testing.T) {
	var out strings.Builder
	if _, err := parseOptions([]string{"-h"}, &out); !errors.Is(err, flag.ErrHelp) {
		t.Errorf("got %v", err)
	}
	for _, k := range faults {
		if !strings.Contains(out.String(), k.name+" ") {
			t.Errorf("help does not name %s", k.name)
		}
	}
}

func TestSizeForFault(t *testing.T) {
	for args, want := range map[string][2]int{
		"-faults zombie":                      {5, 0},
		"-faults zombie -nodes 7 -zones 3":    {7, 3},
		"-faults zone-away":                   {7, 3},
		"-faults zone-away -nodes 9 -zones 4": {9, 4},
		"-faults zone-away -nodes 3":          {3, 3}, // it is skipped
	} {
		o, err := parseOptions(strings.Fields(args), io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		if o = o.forFault(o.faults[0]); [2]int{o.size, o.zones} != want {
			t.Errorf("%s: %d nodes in %d zones, want %v", args, o.size, o.zones, want)
		}
	}
}
