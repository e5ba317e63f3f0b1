package k8s

import (
	"strings"
	"testing"
	"time"

	"storebench/internal/k8s/kubectl"
	"storebench/internal/testutil/runtest"
	"storebench/results"
	"storebench/results/compare"
)

// With --together, a volume without a result must not cost the ranking of the others.
func TestCompareWithMissingResult(t *testing.T) {
	source := func(id string) compare.Source {
		run := runtest.New(t, runtest.Repeat(5, runtest.Latencies(runtest.Ops(1000, time.Millisecond))), "disk.write p50 < 1s")
		run.ID = id
		return compare.NewSource(run, id+".json")
	}
	check := &Check{
		Together: true, Tool: results.Tool{Version: "1.0"}, ErrorText: error.Error,
		Classes: []kubectl.Class{{Metadata: kubectl.Metadata{Name: "gp3"}, ReclaimPolicy: "Retain"}},
		volumes: []*volume{
			{name: "nfs", class: "nfs", failure: kubectl.Problem{Message: "exceeded quota"}},
			{name: "gp3", class: "gp3", job: kubectl.Job{Volume: "pv-1"}, runs: map[string]compare.Source{aloneContainer: source("a"), togetherContainer: source("b")}},
		},
	}
	c, err := check.Compare()
	if err != nil {
		t.Fatal(err)
	}
	if last := c.Candidates[1]; c.Recommended != "gp3" || last.Verdict != nil || last.Reason != "exceeded quota" {
		t.Errorf("recommended %q, last candidate %+v", c.Recommended, last)
	}
	if len(c.Warnings) != 2 || !strings.Contains(c.Warnings[0], "the image has storebench test") || !strings.Contains(c.Warnings[1], "interference was not tested") {
		t.Errorf("warnings %q", c.Warnings)
	}
	if !strings.Contains(c.Hints[0].Command, "patch pv pv-1") {
		t.Errorf("no command to delete the retained volume in %v", c.Hints)
	}
}
