package report_test

import (
	"slices"
	"testing"

	"storebench/internal/profiles"
	"storebench/internal/profiles/workload"
	"storebench/internal/report"
	"storebench/internal/report/page"
	"storebench/internal/report/planreport"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
)

// requirementsOf returns the requirements of the default profile, after a change to its workload.
func requirementsOf(t *testing.T, change func(*workload.Workload)) planreport.Requirements {
	t.Helper()
	p, err := profiles.Load(profiles.Default)
	if err != nil {
		t.Fatal(err)
	}
	w := p.Workload
	change(&w)
	thresholds := slices.DeleteFunc(p.Thresholds, func(t profiles.Threshold) bool { return !t.When.Holds(w) })
	r, err := planreport.NewRequirements(capacity.Request{Workload: w, Thresholds: thresholds}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// predictionFor returns the report of plan for a saved check, at a multiple of its rate.
func predictionFor(t *testing.T, check *results.Check, factor float64, growth results.Growth) report.Report {
	t.Helper()
	saved := capacity.SavedCheck(check)
	run := saved.Run()
	r, err := planreport.NewRequirements(capacity.Request{
		Saved: saved, Workload: run.Workload.At(workload.Scenario{Rate: factor}), Thresholds: run.Thresholds, Growth: growth,
	}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return r.Report()
}

func defaultRequirements(t *testing.T) planreport.Requirements {
	return requirementsOf(t, func(*workload.Workload) {})
}

func TestRequirementsReport(t *testing.T) {
	r := requirementsOf(t, func(w *workload.Workload) {
		w.Server.SyncInterval = workload.SyncAlways
		w.Streams[0].Replicas = 1
		w.Streams[0].Stored = 100e9
	}).Report()
	checkFormats(t, "requirements", r, []string{"text", "markdown", "html", "json"})
	if got := r.Effect(page.Options{WarningsFail: true}); got != page.NoEffect {
		t.Errorf("the effect is %d, want none", got)
	}

	var decoded planreport.Requirements
	unmarshal(t, output(t, r, "json"), &decoded)
	for _, need := range append(decoded.IOPS.Needs, decoded.Throughput.Needs...) {
		if need.Purpose.Name() == "" {
			t.Errorf("%+v has no name", need)
		}
	}
	if decoded.Size.Required != 136<<30 {
		t.Errorf("the JSON has the size %+v, want 136 GiB", decoded.Size)
	}
}

func TestRequirementsThatMayBeTooLowHaveNoVerdict(t *testing.T) {
	r := requirementsOf(t, func(w *workload.Workload) { w.Streams[0].NotCovered = []string{"stream mirror"} }).Report()
	checkTerminal(t, r)
	checkContains(t, outputWith(t, r, "text", quiet), "INCONCLUSIVE", "stream mirror")
	if got := r.Effect(page.Options{}); got != page.NoVerdict {
		t.Errorf("the effect is %d, want %d", got, page.NoVerdict)
	}
}
