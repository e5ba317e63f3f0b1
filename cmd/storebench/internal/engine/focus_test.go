package engine_test

import (
	"testing"

	"storebench/cmd/storebench/internal/programtest"
	"storebench/internal/slowvolume/slowtest"
	"storebench/results"
)

// A step whose limit is undecided gets the time of the rounds that are left out of the
// others.
func TestUndecidedStepsGetTheTime(t *testing.T) {
	t.Parallel()
	slowtest.Long(t)
	if testing.Short() {
		t.Skip("it measures for ten seconds")
	}
	dir, doc := programtest.Target(t), t.TempDir()+"/run.json"
	const limit = "fsync.fdatasync{step=fsync} p99.99 < 1s" // 36,888 operations decide it
	programtest.Run(t, "check", dir, "--profile", "raft", "--probe", "fsync,dir-sync", "--skip", "fsync-*",
		"--threshold", limit, "--duration", "16s", "-o", "json="+doc)
	run := programtest.Document(t, doc)
	rounds := map[string]int{}
	for step, m := range run.Measurements() {
		rounds[step.Name] = max(rounds[step.Name], len(m.Rounds))
	}
	if f := run.Finding(t, limit, "fsync"); !f.Undecided {
		t.Skipf("%s is %s: this machine is quicker than the test supposes", f.Name, f.Status)
	}
	if (programtest.Answer{Run: run}).Loud() && rounds["fsync"] <= 5 {
		t.Skipf("%v rounds, while this machine was short of CPU %.0f %% of the time", rounds, 100*run.Lost())
	}
	if rounds["dir-sync"] != 3 || rounds["fsync"] <= 5 {
		t.Errorf("%v rounds, want 3 of dir-sync and more than 5 of fsync", rounds)
	}
	for _, in := range run.Incidents {
		if in.Kind == results.OutOfTime && in.Step == "dir-sync" {
			t.Errorf("incident: %v", in)
		}
	}
	programtest.Empty(t, dir)
}

// The canary gets rounds of its own for a limit that its writes leave undecided.
func TestCanaryGetsTheTime(t *testing.T) {
	t.Parallel()
	dir, doc := programtest.Target(t), t.TempDir()+"/run.json"
	programtest.Run(t, "check", dir, "--profile", "quick", "--probe", "canary,fsync-sequential",
		"--threshold", "canary.write p99.99 < 5s", "--duration", "7s", "-o", "json="+doc)
	run := programtest.Document(t, doc)
	canary := run.Step("canary")
	if !canary.Extended && ((programtest.Answer{Run: run}).Loud() || run.Step("fsync-sequential").Extended) {
		t.Skip("no time was left for it")
	}
	if !canary.Extended || run.Watched() < canary.Duration.Seconds() {
		t.Errorf("further rounds: %v, and %.1f s were watched", canary.Extended, run.Watched())
	}
	programtest.Empty(t, dir)
}
