package results_test

import (
	"strings"
	"testing"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
)

func TestStatusText(t *testing.T) {
	var zero results.Status
	if zero != results.Inconclusive || zero.String() != "inconclusive" {
		t.Errorf("the zero status is %s", zero)
	}
	for _, status := range []results.Status{results.Pass, results.Warn, results.Inconclusive, results.Fail} {
		text, _ := status.MarshalText()
		var back results.Status
		if err := back.UnmarshalText(text); err != nil || back != status {
			t.Errorf("%s reads back as %s, %v", status, back, err)
		}
	}
	if err := new(results.Status).UnmarshalText([]byte("fine")); err == nil {
		t.Error("an unknown status was accepted")
	}
}

func TestTightest(t *testing.T) {
	finding := func(status results.Status, level profiles.Level, headroom float64) results.Finding {
		f := results.Finding{Status: status, Threshold: &profiles.Threshold{Level: level}}
		if headroom > 0 {
			f.Headroom = &headroom
		}
		return f
	}
	const fail, warn = profiles.LevelFail, profiles.LevelWarn
	met, tight := finding(results.Pass, fail, 8), finding(results.Pass, fail, 2.9)
	for _, tc := range []struct {
		name    string
		verdict results.Verdict
		want    float64 // 0 for none
	}{
		{"nothing evaluated", results.Verdict{Status: results.Inconclusive}, 0},
		{"pass", results.Verdict{Status: results.Pass, Findings: []results.Finding{met, tight, finding(results.Pass, warn, 1.1), finding(results.Pass, fail, 0)}}, 2.9},
		{"a warning is tighter", results.Verdict{Status: results.Warn, Findings: []results.Finding{tight, finding(results.Warn, warn, .5)}}, 2.9},
		{"only warn thresholds", results.Verdict{Status: results.Warn, Findings: []results.Finding{finding(results.Warn, warn, .5)}}, 0},
		{"undecided", results.Verdict{Status: results.Inconclusive, Findings: []results.Finding{tight, finding(results.Inconclusive, fail, .5)}}, 0},
		{"fail", results.Verdict{Status: results.Fail, Findings: []results.Finding{tight, finding(results.Fail, fail, .5), finding(results.Fail, fail, .25), finding(results.Inconclusive, fail, .1)}}, .25},
		{"the volume hung", results.Verdict{Status: results.Fail, Findings: []results.Finding{tight, finding(results.Fail, fail, .5), {Status: results.Fail}}}, 0},
		{"a warning without a threshold", results.Verdict{Status: results.Warn, Findings: []results.Finding{tight, {Status: results.Warn}}}, 2.9},
		{"a step was skipped", results.Verdict{Status: results.Incomplete, Findings: []results.Finding{tight}}, 0},
		{"a step was skipped, and it fails", results.Verdict{Status: results.Fail, Skipped: []string{"other"}, Findings: []results.Finding{finding(results.Fail, fail, .5)}}, .5},
	} {
		got := 0.0
		if tightest := tc.verdict.Tightest(); tightest != nil {
			got = *tightest.Headroom
		}
		if got != tc.want {
			t.Errorf("%s: %g, want %g", tc.name, got, tc.want)
		}
	}
}

// The advice depends on the finding, not only on its cause.
func TestAdvice(t *testing.T) {
	device := &cause.Cause{Name: cause.Device}
	for _, tt := range []struct {
		name    string
		finding results.Finding
		want    string // a part of it
	}{
		{"slow fsync", results.Finding{Status: results.Fail, Unit: measure.Seconds, Cause: device}, "lower fsync latency"},
		{"low throughput", results.Finding{Status: results.Fail, Unit: measure.BytesPerSecond, Cause: device}, "more throughput"},
		{"a specific fix", results.Finding{Status: results.Fail, Fix: "its own fix", Cause: device}, "its own fix"},
		{"small semaphore", results.Finding{Status: results.Fail, Cause: &cause.Cause{Name: cause.Semaphore}}, "max_concurrent_io"},
		{"undecided", results.Finding{Undecided: true}, "longer --duration"},
	} {
		if got := tt.finding.Advice(); !strings.Contains(got, tt.want) {
			t.Errorf("%s: %q, want %q in it", tt.name, got, tt.want)
		}
	}
	if got := (results.Finding{Status: results.Pass, Cause: device}).Advice(); got != "" {
		t.Errorf("advice for a pass: %q", got)
	}
}
