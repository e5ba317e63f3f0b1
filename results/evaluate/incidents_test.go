package evaluate

import (
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/results"
)

// TestWaited: a wait takes the pass away and says how long it was, also before a run began to measure.
func TestWaited(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	run := &results.Run{Started: now, Ended: now, Incidents: []results.Incident{
		{Kind: results.Waited, At: now.Add(-time.Minute), Target: "/mnt/b", Detail: "the target /mnt/b stood still for about 3.0 s during the run"},
	}}
	all := incidents(run)
	if !slices.ContainsFunc(all, func(f results.Finding) bool {
		return f.Status == results.Inconclusive && strings.Contains(f.Reason(), "after 0s") && strings.Contains(f.Reason(), "about 3.0 s")
	}) {
		t.Errorf("%+v", all)
	}
}
