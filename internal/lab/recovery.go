//go:build linux

package main

// This file compares the model of a replacement with what real servers do in a rehearsal.

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/nats/testcluster"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// replacementCase is a workload with streams of a known size, on three disks or on one pool.
type replacementCase struct {
	// megabytes is the throughput in MB/s of disks like gp3. If it is 0, the faults of volume apply.
	megabytes int
	shape     shape
	volume    volumeSpec
	pooled    bool
}

func (c replacementCase) String() string {
	text := fmt.Sprintf("%d MB/s: %s", c.megabytes, c.shape)
	if c.volume.shortQueue {
		text += ", short queue"
	}
	if c.pooled {
		text += ", one pool"
	}
	return text
}

// disk returns the simulated disk of each server, or that of the pool.
func (c replacementCase) disk() volumeSpec {
	disk := c.volume
	disk.fs = cmp.Or(disk.fs, "ext4")
	disk.size = 2*int64(c.shape.stored) + volumeSize
	if c.pooled {
		disk.size *= testcluster.Size
	}
	if c.megabytes > 0 {
		disk.faults = gp3With(c.megabytes)
	}
	return disk
}

// prediction is what the model says of a replacement.
type prediction struct {
	workload.Replacement
	memory workload.MemoryLimits
}

// predict returns the prediction for the nominal throughput of the disks.
func (c replacementCase) predict() prediction {
	w := c.shape.workload()
	throughput := float64(c.megabytes) * 1e6
	load := w.Demand().Throughput()
	if c.pooled {
		load *= testcluster.Size
	}
	volumes := workload.CatchupVolumes{Reads: throughput, Writes: throughput, Utilization: load / throughput, Shared: c.pooled}
	return prediction{w.Replacement(volumes), w.MemoryNeed(throughput, throughput).Catchup}
}

func (p prediction) String() string {
	return fmt.Sprintf("wait %.2f s, %.1f s, memory %.0f MiB with GOMEMLIMIT and %.0f MiB without",
		p.Wait, p.Seconds, p.memory.WithGoMemLimit/(1<<20), p.memory.WithoutGoMemLimit/(1<<20))
}

// rehearsed is what real servers did in a rehearsal.
type rehearsed struct {
	Outcome outcome // the best promise that they kept
	Text    string
}

// rehearse checks three volumes, and runs real servers on them.
func (c replacementCase) rehearse(ctx context.Context, r *runner, t trial) (results.File, rehearsed, error) {
	flags := []string{"--rehearse"}
	if c.shape.version != "" {
		server, err := r.natsReleasePath(ctx, c.shape.version)
		if err != nil {
			return results.File{}, rehearsed{}, err
		}
		flags = append(flags, "--nats-server", server)
	}
	file, err := r.checkThree(ctx, t, c.disk(), c.shape, c.pooled, flags...)
	if err != nil {
		return file, rehearsed{}, err
	}
	real, err := observeRehearsal(file.Check.Volumes[0])
	return file, real, err
}

// observeRehearsal returns what the servers did in the rehearsal of a run, whatever the cause was.
func observeRehearsal(run *results.Run) (real rehearsed, _ error) {
	r := run.Rehearsal
	if r == nil || len(r.Phases) == 0 || r.Problem != "" {
		return real, fmt.Errorf("the rehearsal did not end: %s", cmp.Or(r, &measure.Rehearsal{}).Problem)
	}
	real.Outcome = keptPass
	var phases []string
	for _, p := range r.Phases {
		real.Outcome = max(real.Outcome, outcomeOfPhase(run, p))
		memory, _ := r.PeakMemory(p)
		phases = append(phases, fmt.Sprintf("%s: max ack %.2f s, %d lost, %.1f s, memory %d MiB",
			p.Name, p.Acks.Max(), p.Acks.Lost(), p.Took, memory>>20))
	}
	if evaluate.JudgeReplicas(r).IsProblem() {
		real.Outcome = max(real.Outcome, keptNone)
	}
	real.Text = fmt.Sprintf("%s (%s)", real.Outcome, strings.Join(phases, "; "))
	return real, nil
}

func outcomeOfPhase(run *results.Run, p measure.Phase) outcome {
	f := evaluate.JudgePhase(run, p)
	switch {
	case p.Acks.Lost() > 0 || p.LeadersLost > 0:
		return lostPublishes
	case !f.IsProblem():
		return keptPass
	case f.Outcome == evaluate.Warned || f.Outcome == evaluate.Undecided:
		return keptWarn
	}
	return keptNone
}

// compare grades the verdict that the models alone give by what real servers do.
func (c replacementCase) compare(ctx context.Context, r *runner, t trial, saveDir string) (observation, error) {
	file, real, err := c.rehearse(ctx, r, t)
	if err != nil {
		return observation{}, err
	}
	modeled := evaluate.WithoutRehearsal(file.Check)
	verdict := evaluate.OfCheck(modeled).Verdict
	observed := describeVerdict(verdict.Status, verdict.Findings)
	if recovery := capacity.RecoveryOf(modeled); recovery != nil && recovery.Replacement != nil {
		observed += fmt.Sprintf("; %s", prediction{*recovery.Replacement, recovery.Memory.Catchup})
	}
	observed += fmt.Sprintf(". Real: %s. With the rehearsal: %s.", real.Text, evaluate.OfCheck(file.Check).Verdict.Status)
	return observation{observed, gradePromise(verdict.Status, real.Outcome)}, t.save(file, saveDir)
}

// lightStreams returns streams with one consumer each that hold some MB in all, under a light load of large messages.
func lightStreams(streams int, megabytes units.Size) shape {
	return shape{streams: streams, consumers: streams, rate: 16, size: 128 << 10, stored: megabytes * 1e6}
}

// changed returns s after a change.
func (s shape) changed(change func(*shape)) shape {
	change(&s)
	return s
}

// limited returns s on servers with a memory limit in MiB.
func (s shape) limited(mebibytes units.Size) shape {
	s.settings = limitedTo(mebibytes << 20)
	return s
}

var recoveryCases = []replacementCase{
	{megabytes: 125, shape: lightStreams(32, 1500)},
	{megabytes: 125, shape: lightStreams(32, 1500).limited(1536)},
	{megabytes: 125, shape: lightStreams(32, 2800).limited(2600).changed(func(s *shape) { s.rate = 64 })},
	{megabytes: 40, shape: lightStreams(4, 1000)},
	{megabytes: 125, shape: lightStreams(4, 1000).limited(300)},
	{megabytes: 40, shape: shape{streams: 12, consumers: 12, rate: 600, size: 1 << 10, stored: 450e6}},
	{megabytes: 125, shape: lightStreams(32, 1100).changed(func(s *shape) { s.version = "2.10.29" })},
	{megabytes: 125, shape: lightStreams(4, 1000).changed(func(s *shape) { s.version = "2.12.4" })},
	{megabytes: 150, shape: lightStreams(32, 1000).changed(func(s *shape) { s.encrypted = true }), pooled: true},
}

func newRecoveryCmd(r *runner) *cobra.Command {
	const short = "Compare the models of check with a rehearsal, on chosen setups (root; 7 min per case)"
	var saveDir string
	cmd := r.command("recovery", short, func(context.Context) (cases []testCase, _ error) {
		for i, c := range recoveryCases {
			run := func(ctx context.Context, t trial) (observation, error) { return c.compare(ctx, r, t, saveDir) }
			cases = append(cases, testCase{fmt.Sprintf("%d: %s", i+1, c), fmt.Sprintf("%s; %s", c.predict(), keepsPromise), run})
		}
		return cases, nil
	})
	cmd.Flags().StringVar(&saveDir, "save", "", "keep each result in `DIR`")
	return cmd
}
