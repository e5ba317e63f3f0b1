package engine

import (
	"strings"
	"testing"
	"time"

	"storebench/profiles"
	"storebench/results"
)

// TestFit: a step that was told to fit asks for no more than the volume has, and what is
// told of it and needed for it says the same.
func TestFit(t *testing.T) {
	profile, err := profiles.Load("incident-catchup")
	must(t, err)
	req := Request{Options: Options{Profile: profile, Only: []string{"catchup"}, CPUs: 2, Budget: time.Hour}}
	plan, full, err := req.prepare()
	must(t, err)
	e := newEngine(req, plan, full)
	const free = 1 << 30
	e.main().Facts.AvailableBytes = free
	asked, step := e.main().need.Bytes, plan.steps[0]
	e.fit()
	if need := e.main().need.Bytes; asked <= free || need > free || need != plan.need.Bytes || need != step.probe.Info().Need.Bytes {
		t.Errorf("it needed %d bytes and needs %d, the plan %d; %d are free", asked, need, plan.need.Bytes, free)
	}
	size := step.Parameters["stream-size"]
	if size == "9GB" || step.Labels["stream-size"] != size {
		t.Errorf("the step says %s, its label %s", size, step.Labels["stream-size"])
	}
	if len(e.run.Notes) != 1 || !strings.Contains(e.run.Notes[0], "not the 8.4 GiB that were asked for") {
		t.Errorf("notes %q", e.run.Notes)
	}
	e.plan.bench, step.Parameters["stream-size"] = &results.Bench{}, "as it was"
	e.fit()
	if step.Parameters["stream-size"] != "as it was" {
		t.Error("the cell of a benchmark was changed")
	}
}
