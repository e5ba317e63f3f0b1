//go:build linux

package main

// This file has the ground truth: what real servers do in a rehearsal on simulated volumes.

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
)

// outcome is the best promise that real servers kept. A higher one is worse.
type outcome int

const (
	keptPass outcome = iota
	keptWarn
	// keptNone lost no publish, but failed over too late, fell behind, did not rejoin, or was killed for its memory.
	keptNone
	// lostPublishes had publishes that failed or timed out, or lost a leader.
	lostPublishes
)

func (o outcome) String() string {
	return [...]string{"kept PASS", "kept WARN", "kept no promise", "lost publishes"}[o]
}

// deployment is a workload with a simulated disk for each of its servers, or with a directory for each on one disk.
type deployment struct {
	workload workload.Workload
	disk     volumeSpec
	pooled   bool
}

// profileFlags returns the flags that select the workload of d.
func (d deployment) profileFlags(t trial) ([]string, error) {
	text, err := workloadYAML(d.workload)
	if err != nil {
		return nil, err
	}
	return t.profileFlags(text)
}

// check checks the volumes of d together.
func (d deployment) check(ctx context.Context, r *runner, t trial, flags ...string) (_ results.File, err error) {
	args, err := d.profileFlags(t)
	if err != nil {
		return results.File{}, err
	}
	var disk *volume
	for server := range d.workload.ServerCount() {
		if disk == nil || !d.pooled {
			disk, err = d.disk.mount(ctx)
			if err != nil {
				return results.File{}, err
			}
			defer closeInto(&err, disk)
		}
		dir := filepath.Join(disk.dir, serverName(server))
		if err := os.Mkdir(dir, 0o700); err != nil {
			return results.File{}, err
		}
		args = append(args, dir)
	}
	return r.measure(ctx, t, nil, slices.Concat([]string{"check"}, args, flags)...)
}

// rehearse checks the volumes of d, and runs real servers on them.
func (d deployment) rehearse(ctx context.Context, r *runner, t trial, flags ...string) (results.File, rehearsed, error) {
	flags = append(slices.Clip(flags), "--rehearse")
	if version := d.workload.Server.Version; version != "" {
		server, err := r.natsReleasePath(ctx, version)
		if err != nil {
			return results.File{}, rehearsed{}, err
		}
		flags = append(flags, "--nats-server", server)
	}
	file, err := d.check(ctx, r, t, flags...)
	if err != nil {
		return file, rehearsed{}, err
	}
	real, err := observeRehearsal(file.Check.Volumes[0])
	return file, real, err
}

// observe is rehearse without the result file. It reuses the observation that saveDir has under a name.
func (d deployment) observe(ctx context.Context, r *runner, t trial, saveDir, name string) (rehearsed, error) {
	return reuse(saveDir, t.name+"-"+name, func() (rehearsed, error) {
		_, real, err := d.rehearse(ctx, r, t)
		return real, err
	})
}

// rehearsed is what real servers did in a rehearsal.
type rehearsed struct {
	Outcome outcome
	MaxAck  float64 // in seconds, of all phases
	// CPUBusy is the utilization of the machine's CPUs in the first phase with that outcome.
	CPUBusy float64
	Phases  []string // describes each
	// BeforeReplacement is the Outcome without that phase, and Replacement is nil unless the rehearsal got as far.
	BeforeReplacement outcome
	Replacement       *replaced
	// Killed reports that a server was killed for its memory, in any phase.
	Killed bool
}

// replaced is what happened while a server was replaced.
type replaced struct{ TimedOut, LostLeader, Unfinished bool }

// after returns r as it counts for a verdict. A WARN allows timeouts or a kill during a replacement, if it has announced them.
func (r rehearsed) after(v evaluate.Verdict) rehearsed {
	p := r.Replacement
	if v.Status != results.Warn || p == nil || p.LostLeader || p.Unfinished || !p.TimedOut && !r.Killed {
		return r
	}
	announcesKill := slices.ContainsFunc(v.Problems(), evaluate.Finding.MayKill)
	announcesTimeouts := v.Has(evaluate.RuleMemory) || slices.ContainsFunc(v.Problems(), evaluate.Finding.MayTimeOut)
	if r.Killed && announcesKill || !r.Killed && announcesTimeouts {
		r.Outcome = max(keptWarn, r.BeforeReplacement)
	}
	return r
}

func (r rehearsed) String() string {
	return fmt.Sprintf("%s (%s)", r.Outcome, strings.Join(r.Phases, "; "))
}

// observeRehearsal returns what the servers did in the rehearsal of a run, whatever the cause was.
func observeRehearsal(run *results.Run) (real rehearsed, _ error) {
	r := cmp.Or(run.Rehearsal, &measure.Rehearsal{})
	if len(r.Phases) == 0 {
		return real, fmt.Errorf("the rehearsal has no phase: %s", r.Problem)
	}
	for i, p := range r.Phases {
		busy := meanCPUBusy(r.Hosts[0].During(p.From, p.To))
		if p.Name == measure.ReplacePhase {
			real.BeforeReplacement = real.Outcome
			unfinished := p.OutOfMemory == nil && evaluate.JudgeReplicas(r).IsProblem()
			real.Replacement = &replaced{TimedOut: p.Acks.Lost() > 0, LostLeader: p.LeadersLost > 0, Unfinished: unfinished}
		}
		if o := outcomeOfPhase(run, p); o > real.Outcome || i == 0 {
			real.Outcome = o
			real.CPUBusy = busy
		}
		if p.Acks.Count() > 0 {
			real.MaxAck = max(real.MaxAck, p.Acks.Max())
		}
		memory, _ := r.PeakMemory(p)
		real.Killed = p.OutOfMemory != nil // which ends the rehearsal
		real.Phases = append(real.Phases, fmt.Sprintf("%s: max ack %.2f s, %d lost, %d leaders lost, %.1f s, memory %d MiB, CPUs %.0f%%",
			p.Name, p.Acks.Max(), p.Acks.Lost(), p.LeadersLost, p.Took, memory>>20, 100*busy))
	}
	if evaluate.JudgeReplicas(r).IsProblem() {
		real.Outcome = max(real.Outcome, keptNone)
	}
	return real, nil
}

func meanCPUBusy(seconds []measure.HostSecond) (mean float64) {
	for _, s := range seconds {
		mean += s.CPUBusy / float64(len(seconds))
	}
	return mean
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
