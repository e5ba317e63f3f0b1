package results_test

import (
	"strings"
	"testing"

	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
)

func TestStatusText(t *testing.T) {
	var zero results.Status
	if zero != results.Inconclusive || zero.String() != "inconclusive" {
		t.Errorf("zero Status = %s, want inconclusive", zero)
	}
	for _, status := range []results.Status{results.Pass, results.Warn, results.Inconclusive, results.Fail} {
		text, _ := status.MarshalText()
		var back results.Status
		if err := back.UnmarshalText(text); err != nil || back != status {
			t.Errorf("round trip of %s = %s, %v", status, back, err)
		}
	}
	if err := new(results.Status).UnmarshalText([]byte("fine")); err == nil {
		t.Error("an unknown status was accepted")
	}
}

// The advice depends on the finding, not only on its cause.
func TestAdvice(t *testing.T) {
	device := &cause.Cause{Name: cause.Device}
	for _, tt := range []struct {
		name    string
		finding results.Finding
		want    string // substring
	}{
		{"slow fsync", results.Finding{Status: results.Fail, Unit: measure.Seconds, Cause: device}, "lower fsync latency"},
		{"a specific fix", results.Finding{Status: results.Fail, Fix: "custom fix", Cause: device}, "custom fix"},
		{"small semaphore", results.Finding{Status: results.Fail, Cause: &cause.Cause{Name: cause.Semaphore}}, "max_concurrent_io"},
		{"undecided", results.Finding{Undecided: true}, "longer --duration"},
	} {
		if got := tt.finding.Advice(); !strings.Contains(got, tt.want) {
			t.Errorf("%s: %q, want it to contain %q", tt.name, got, tt.want)
		}
	}
	if got := (results.Finding{Status: results.Pass, Cause: device}).Advice(); got != "" {
		t.Errorf("advice for a pass: %q", got)
	}
}
