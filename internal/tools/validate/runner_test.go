//go:build linux

package main

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"storebench/internal/testutil/workloadtest"
)

func TestRunnerFailsOnAHarmfulOrMissingResult(t *testing.T) {
	fixed := func(name string, a observation, err error) testCase {
		return testCase{name, "PASS", func(context.Context, trial) (observation, error) { return a, err }}
	}
	cases := []testCase{
		fixed("right", observation{"PASS", correct}, nil),
		fixed("wrong", observation{"FAIL", wrong}, nil),
		fixed("cautious", observation{"WARN", inexact}, nil),
		fixed("broken", observation{"PASS", correct}, errors.New("unmount failed\ndetails")),
	}
	for _, tt := range []struct {
		pattern string
		runs    int
		wantRow string
		wantErr bool
	}{
		{"right", 2, "| right | 2 | PASS | PASS | ok |\n", false},
		{"right|wrong", 1, "| wrong | 1 | PASS | FAIL | **wrong** |\n", true},
		{"cautious", 1, "| cautious | 1 | PASS | WARN | inexact |\n", false},
		{"broken", 1, "| broken | 1 | PASS | unmount failed | **error** |\n", true},
		{"no such case", 1, "", true},
		{"right", 0, "", true},
	} {
		var out strings.Builder
		r := runner{runs: tt.runs, pattern: tt.pattern}
		err := r.run(t.Context(), cases, &out, io.Discard)
		if (err != nil) != tt.wantErr || !strings.Contains(out.String(), tt.wantRow) {
			t.Errorf("--case %q --runs %d: error %v, want row %q in:\n%s", tt.pattern, tt.runs, err, tt.wantRow, &out)
		}
	}
}

func TestOnlyFuzzTimeExpired(t *testing.T) {
	const expired = "--- FAIL: FuzzParse (10.02s)\n    context deadline exceeded\nFAIL\n"
	for log, want := range map[string]bool{
		expired:                   true,
		"panic: boom\n" + expired: false,
		"exit status 2\n":         false,
		"--- FAIL: FuzzParse (0.5s)\n    parse_test.go:9: mismatch\n":                                     false,
		"--- FAIL: FuzzParse (3s)\n    context deadline exceeded\n    Failing input written to x\nFAIL\n": false,
	} {
		if got := onlyFuzzTimeExpired([]byte(log)); got != want {
			t.Errorf("got %v, want %v for:\n%s", got, want, log)
		}
	}
}

func TestGradeDemand(t *testing.T) {
	server := workloadtest.IO{IOPS: 100}
	for iops, want := range map[float64]grade{66: wrong, 70: inexact, 80: correct, 130: correct, 140: inexact, 151: wrong} {
		other := workloadtest.IO{IOPS: iops}
		ofFormula := gradeDemand(other, server, server)
		ofEmulator := gradeDemand(server, other, server)
		if ofFormula != want || ofEmulator != want {
			t.Errorf("%g of 100 IOPS: grades %d and %d, want %d", iops, ofFormula, ofEmulator, want)
		}
	}
}
