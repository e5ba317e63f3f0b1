package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"storebench/cmd/storebench/internal/programtest"
	"storebench/internal/slowvolume"
	"storebench/internal/slowvolume/slowtest"
	"storebench/results"
)

// oneWriter asks for 50 messages a second on one stream, each of which waits for a flush.
const oneWriter = `name: one-writer
description: one stream with sync_interval always
workload: {messages-per-second: 50, message-size: 1KiB, streams: 1, consumers: 1, replicas: 1, raft-groups: 1, sync: always, cipher: none, compression: none, io-semaphore: 0}
budget: 10s
rounds: 2
steps:
  - {name: write, probe: block-write, set: {mode: open, concurrency: "1"}, duration: 300ms}
limits:
  - {limit: block-write.store max < 60ms, title: Storing a message, level: fail, why: publishers wait}
`

// TestPlanOnASlowVolume: where a flush takes 10 ms, one writer that waits for each stores no
// more than 100 messages a second.
func TestPlanOnASlowVolume(t *testing.T) {
	t.Parallel()
	volume := slowtest.File(t, slowvolume.FileConfig{Faults: slowtest.Faults(t, "flush 10ms")})
	takeTurn(t)
	dir := t.TempDir()
	profile, doc := filepath.Join(dir, "one-writer.yaml"), filepath.Join(dir, "plan.json")
	if err := os.WriteFile(profile, []byte(oneWriter), 0o600); err != nil {
		t.Fatal(err)
	}
	plan := func(doc string, more ...string) *exec.Cmd {
		return programtest.Command(t, "storebench", append([]string{"plan", volume.Path(),
			"--profile", profile, "--dimension", "rate", "--duration", "10s", "-o", "text", "-o", "json=" + doc}, more...)...)
	}
	o := programtest.Finish(t, plan(doc))
	run := programtest.Document(t, doc)
	found := run.Verdict.Findings[len(run.Verdict.Findings)-1]
	if !found.Planned() || found.Observed == nil {
		t.Fatalf("no answer: %+v\n%s%s", found, o.Stdout, o.Stderr)
	}
	if carried := *found.Observed; carried < 50 || carried > 130 {
		t.Errorf("it carries %v messages a second, and a flush each takes 10 ms\n%s", carried, o.Stdout)
	}
	programtest.Empty(t, volume.Path())
}

// restarts asks for nothing but restarts of a server.
const restarts = `name: restarts
description: restarts of a server
workload: {messages-per-second: 50, message-size: 1KiB, streams: 2, consumers: 0, raft-groups: 2, sync: default, cipher: none, compression: none}
budget: 10s
rounds: 2
steps:
  - {name: recovery, probe: recovery, set: {state: clean, cache: cold}, duration: 10ms}
limits:
  - {limit: recovery.restart max < 10s, title: Restart, level: fail, why: the quorum counts as lost}
`

// TestPlanWantsAStore: a store that is too large to be measured is judged by smaller ones that the
// volume has room for.
func TestPlanWantsAStore(t *testing.T) {
	t.Parallel()
	volume := slowtest.Block(t, slowvolume.BlockConfig{FS: "ext4", Size: 512 << 20, Dir: t.TempDir()})
	takeTurn(t)
	dir := t.TempDir()
	profile, doc := filepath.Join(dir, "restarts.yaml"), filepath.Join(dir, "plan.json")
	if err := os.WriteFile(profile, []byte(restarts), 0o600); err != nil {
		t.Fatal(err)
	}
	o := programtest.Finish(t, programtest.Command(t, "storebench", "plan", volume.Path(),
		"--profile", profile, "--stored", "400MiB", "-o", "text", "-o", "json="+doc))
	if o.Code != 0 && o.Code != 4 { // a busy machine may leave it open
		t.Fatalf("exit code %d\n%s%s", o.Code, o.Stdout, o.Stderr)
	}
	run := programtest.Document(t, doc)
	if run.Extrapolated == nil || len(run.Extrapolated.Points) != 3 || run.Extrapolated.Points[2].Value > 512<<20/4 {
		t.Fatalf("%+v\n%s%s", run.Extrapolated, o.Stdout, o.Stderr)
	}
	t.Log(o.Stdout)
	f := run.Finding(t, "recovery.restart max < 10s", "recovery after a kill store=400MiB")
	for _, point := range run.Extrapolated.Points {
		measured := run.Finding(t, f.Name, point.Step)
		if measured.Observed == nil && o.Starved() {
			t.Skipf("%s was not measured on a machine without CPUs for it", point.Step)
		}
		if measured.Observed == nil || *measured.Observed <= 0 {
			t.Errorf("%s was not measured: %s", point.Step, measured.Reason())
		}
	}
	if f.Observed == nil && f.Status != results.Inconclusive || f.Observed != nil && (f.Low == nil || *f.Low > *f.Observed) {
		t.Errorf("%+v", f)
	}
	o = programtest.Finish(t, programtest.Command(t, "storebench", "plan", volume.Path(), "--profile", profile, "--stored", "1GiB"))
	programtest.RequireCode(t, o, 2) // it is larger than the volume
	programtest.Empty(t, volume.Path())
}

// TestQueueThatGrows: where a flush takes 20 ms one stream stores 50 messages a second at most. With 80 no message of a
// round waits for 2 s, and that passed once.
func TestQueueThatGrows(t *testing.T) {
	t.Parallel()
	volume := slowtest.File(t, slowvolume.FileConfig{Faults: slowtest.Faults(t, "flush 20ms")})
	takeTurn(t)
	o := programtest.Finish(t, programtest.Command(t, "storebench", "plan", volume.Path(),
		"--probe", "block-write", "--skip", "*-max", "--sync", "always", "--rate", "80", "--streams", "1", "--replicas", "1", "--consumers", "0"))
	if o.Code != 3 && o.Code != 4 {
		t.Errorf("exit code %d\n%s%s", o.Code, o.Stdout, o.Stderr)
	}
}
