package main

import (
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"storebench/cmd/storebench/internal/programtest"
	"storebench/internal/slowvolume"
	"storebench/internal/slowvolume/slowtest"
	"storebench/results"
)

// steadyWriter is an hour of soak in 16 seconds, with one of its steps.
const steadyWriter = `name: steady-writer
description: small durable writes, in short rounds until the budget ends
workload: {messages-per-second: 50, message-size: 1KiB, streams: 1, consumers: 1, raft-groups: 1, sync: default, cipher: none, compression: none, io-semaphore: 0}
budget: 16s
steady: true
rounds: 30
steps:
  - {name: fsync, probe: fsync, set: {size: 2300B, concurrency: "1", pattern: append, writes-per-second: "50"}, duration: 200ms}
limits:
  - {limit: fsync.fdatasync max < 10s, title: Longest flush, level: fail, why: everybody waits}
figures:
  - {figure: fsync.fdatasync p50, title: "Flush, p50"}
`

// steadily is the command that runs steadyWriter on a volume.
func steadily(t *testing.T, dir, doc string, more ...string) *exec.Cmd {
	t.Helper()
	profile := filepath.Join(t.TempDir(), "steady-writer.yaml")
	if err := os.WriteFile(profile, []byte(steadyWriter), 0o600); err != nil {
		t.Fatal(err)
	}
	return programtest.Command(t, "storebench", append([]string{"check", dir, "--profile", profile, "-o", "text", "-o", "json=" + doc}, more...)...)
}

// TestSoakFindsTheEndOfACredit: the disk says itself when its credit was spent.
func TestSoakFindsTheEndOfACredit(t *testing.T) {
	t.Parallel()
	slowtest.Long(t)
	const credit = 500 // operations; a flush of an appended record takes two writes
	takeTurn(t)
	var spent chan time.Time
	programtest.Ask(t, func(doc string) programtest.Outcome {
		volume := slowtest.Block(t, slowvolume.BlockConfig{Faults: slowtest.Faults(t, fmt.Sprintf("credit %d then write 20ms", credit))})
		spent = make(chan time.Time, 1)
		go func() {
			for c, err := volume.Counts(); err == nil; c, err = volume.Counts() {
				if c.Reads+c.Writes >= credit {
					spent <- time.Now()
					return
				}
				time.Sleep(10 * time.Millisecond) // the disk does not tell by itself
			}
		}()
		return programtest.Finish(t, steadily(t, volume.Path(), doc, "--threshold", "fsync.fdatasync p99 < 10ms", "--verbose"))
	}, func(a programtest.Answer) (wrong []string) {
		found := a.Run.Verdict.Cliff
		if found == nil || found.Spent == nil {
			return []string{fmt.Sprintf("no end of a credit: %+v", found)}
		}
		lasted := a.Run.Ended.Sub(a.Run.Started).Seconds()
		if truth := (<-spent).Sub(a.Run.Started).Seconds(); math.Abs(found.At-truth) > 0.05*lasted {
			wrong = append(wrong, fmt.Sprintf("it ended after %.1f s of %.1f s, found %.1f s", truth, lasted, found.At))
		}
		if off := math.Abs(float64(found.Spent.Operations) - credit); off > 0.1*credit {
			wrong = append(wrong, fmt.Sprintf("a credit of %d operations, found %d", credit, found.Spent.Operations))
		}
		if !strings.Contains(a.Stdout, "slower from ") {
			wrong = append(wrong, "the report does not say from when on")
		}
		return wrong
	})
}

// TestSoakInterrupted: who ends a steady run has a verdict for the time until then.
func TestSoakInterrupted(t *testing.T) {
	dir, doc := programtest.Target(t), filepath.Join(t.TempDir(), "run.json")
	var report strings.Builder
	cmd := steadily(t, dir, doc)
	cmd.Stdout = &report
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	programtest.WaitFor(t, "the third round", time.Minute, func() bool {
		rounds, _ := filepath.Glob(filepath.Join(dir, "storebench-*", "fsync-*-[3-9]"))
		return len(rounds) > 0
	})
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait()
	if code := cmd.ProcessState.ExitCode(); code != exitInterrupted {
		t.Errorf("exit code %d, want %d", code, exitInterrupted)
	}
	run := programtest.Document(t, doc)
	if s := run.Verdict.Status; s != results.Pass && s != results.Warn || !strings.Contains(report.String(), ", interrupted)") {
		t.Errorf("%s\n%s", s, report.String())
	}
	programtest.Empty(t, dir)
}
