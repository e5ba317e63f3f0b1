//go:build linux

package main

import (
	"testing"

	"storebench/results"
)

func TestVerdictGrade(t *testing.T) {
	sustained := verdictCase{want: warnOrFail, harmless: pass}
	for name, tt := range map[string]struct {
		verdictCase verdictCase
		status      results.Status
		explained   bool
		want        grade
	}{
		"as expected":                     {verdictCase{want: fail}, results.Fail, true, correct},
		"wrong cause":                     {verdictCase{want: fail}, results.Fail, false, wrong},
		"false FAIL":                      {verdictCase{want: pass}, results.Fail, true, wrong},
		"needless warning":                {verdictCase{want: pass}, results.Warn, true, inexact},
		"missing warning":                 {verdictCase{want: warnOrFail}, results.Pass, true, wrong},
		"missing warning, load sustained": {sustained, results.Pass, true, inexact},
		"no verdict, load sustained":      {sustained, results.Inconclusive, true, wrong},
	} {
		if got := tt.verdictCase.grade(tt.status, tt.explained); got != tt.want {
			t.Errorf("%s: grade %d, want %d", name, got, tt.want)
		}
	}
}
