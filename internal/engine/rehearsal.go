package engine

// This file runs a check with a rehearsal. That takes three runs on the same volumes: the network comes first, so that a
// blocked port shows at once, and the rehearsal comes last, because the rates that the check measures decide its size.

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"storebench/internal/engine/runner"
	"storebench/internal/probes"
	"storebench/internal/probes/rehearsal"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/text/cmderr"
)

// Rehearsal has the settings of the user's servers that only a rehearsal needs. 0 selects the default of each.
type Rehearsal struct {
	Port       int   // of the routes
	MaxCatchup int64 // max_outstanding_catchup
}

// RehearsalStep is the name of the step in progress lines and incidents.
const RehearsalStep = "rehearsal"

// checkAndRehearse implements Check for a request with a Rehearsal.
func checkAndRehearse(ctx context.Context, req Request) (*results.Check, error) {
	if !req.Host.Qualifies() {
		return nil, cmderr.Usagef("--rehearse needs Linux")
	}
	if _, err := Prepare(req); err != nil {
		return nil, err
	}
	probe, err := newRehearsalProbe(req)
	if err != nil {
		return nil, err
	}
	checkTime, steadyTime := req.duration(), req.steadyTime()
	rehearsalTime := steadyTime + probe.Time()

	req.NeedsIdleHost = true
	links, err := measureNetwork(ctx, withTimeAfter(req.Runner, checkTime+rehearsalTime), probe.Hosts)
	if err != nil {
		return nil, err
	}
	usual := req
	usual.Rehearsal = nil
	usual.FailFast = false // the rehearsal may overrule a failure
	usual.Runner = withTimeAfter(req.Runner, rehearsalTime)
	check, err := Check(ctx, usual)
	if err != nil {
		return nil, err
	}

	observed := &measure.Rehearsal{Problem: "It did not start, because the check had ended early"}
	if !slices.ContainsFunc(check.Volumes, preventsRehearsal) {
		sizeRehearsal(probe, check, links, req.Reserve)
		observed = rehearse(ctx, req.Runner, probe, steadyTime, check)
	}
	observed.Links = links
	for _, run := range check.Volumes {
		run.Rehearsal = observed
	}
	return check, nil
}

// steadyTime returns the duration of the first phase of a rehearsal.
func (r Request) steadyTime() time.Duration { return min(r.duration()/2, 5*time.Minute) }

// RehearsalTimeLimit returns how long the rehearsal of a request may take on volumes like gp3, or a usage error. It touches no
// volume.
func RehearsalTimeLimit(req Request) (time.Duration, error) {
	probe, err := newRehearsalProbe(req)
	if err != nil {
		return 0, err
	}
	network := &rehearsal.Network{Hosts: probe.Hosts}
	return timeLimitOf(network, network.Time()) + timeLimitOf(probe, req.steadyTime()), nil
}

// timeLimitOf returns the time limit of a run with one round of a probe.
func timeLimitOf(p probes.Probe, duration time.Duration) time.Duration {
	return duration + p.Info().Overhead + slowVolumeTime
}

// newRehearsalProbe returns a rehearsal that is sized for volumes like gp3, or a usage error.
func newRehearsalProbe(req Request) (*rehearsal.Probe, error) {
	const usualSpeed = 125e6
	w := req.Profile.Workload.Whole().Clone()
	w.Server = req.Profile.Workload.Server
	var names []string
	for _, l := range req.Volumes {
		names = append(names, cmp.Or(l.Name, l.Dir))
	}
	if names == nil {
		names = []string{req.Dir}
	}
	if servers := req.Profile.Workload.ServerCount(); len(names) < servers {
		return nil, cmderr.Usagef("--rehearse needs a volume for each of the workload's %d servers, and has %d", servers, len(names))
	}
	return &rehearsal.Probe{
		Hosts:    rehearsal.Hosts{Names: names, Port: cmp.Or(req.Rehearsal.Port, rehearsal.DefaultPort)},
		Workload: w, MaxCatchup: req.Rehearsal.MaxCatchup, Space: math.MaxInt64,
		CopySpeed: usualSpeed, FillSpeed: usualSpeed, ReadSpeed: usualSpeed,
		CopyTime: min(req.duration()*5/6, 2*time.Minute), // a short check has a short copy, which lifts no warning
	}, nil
}

// withTimeAfter returns a runner whose estimates include the time of the runs that follow it.
func withTimeAfter(r runner.Runner, after time.Duration) runner.Runner {
	if observe := r.Observe; observe != nil {
		r.Observe = func(p runner.Progress) {
			p.Remaining += after
			observe(p)
		}
	}
	return r
}

// runOnce runs one round of a step.
func runOnce(ctx context.Context, r runner.Runner, step runner.ProbeStep) (*runner.Result, error) {
	step.Rounds = 1
	r.TimeLimit = timeLimitOf(step.Probe, step.Duration)
	r.Precondition = false
	r.Notes = nil
	return runSteps(r, ctx, []runner.ProbeStep{step})
}

// measureNetwork returns the links between the hosts, or an error if their servers could not connect to each other.
func measureNetwork(ctx context.Context, r runner.Runner, hosts rehearsal.Hosts) ([]measure.Link, error) {
	if len(hosts.Names) == 1 {
		return nil, nil
	}
	probe := &rehearsal.Network{Hosts: hosts}
	result, err := runOnce(ctx, r, runner.ProbeStep{Name: "network", Probe: probe, Duration: probe.Time()})
	switch {
	case err != nil, ctx.Err() != nil:
		return nil, cmp.Or(err, context.Cause(ctx))
	case result.Rehearsal == nil:
		return nil, fmt.Errorf("%w: the network could not be measured: %s", cmderr.ErrNoVerdict, firstIncident(result))
	case result.Rehearsal.Problem != "":
		return nil, fmt.Errorf("%w: %s. The servers need that port between all hosts, so free or open it. Outside Kubernetes, "+
			"the cluster block of --nats-config can name another", cmderr.ErrNoVerdict, result.Rehearsal.Problem)
	}
	return result.Rehearsal.Links, nil
}

// recordingsOf returns the recording of each volume.
func recordingsOf(result *runner.Result) []results.Recording {
	if result.Members == nil {
		return []results.Recording{result.Recording}
	}
	return result.Members
}

// firstIncident describes what has ended a run.
func firstIncident(result *runner.Result) string {
	for _, rec := range append(recordingsOf(result), result.Recording) {
		if len(rec.Incidents) > 0 {
			return rec.VolumeName() + ": " + rec.Incidents[0].Detail
		}
	}
	return "it ended early"
}

// preventsRehearsal reports whether a check has ended in a way that real servers would only repeat, or without the rates.
func preventsRehearsal(run *results.Run) bool {
	ended := run.HasIncident(results.VolumeFaults...) || run.HasIncident(results.Interrupted, results.HostLost, results.Full)
	return ended || evaluate.CapacityOf(&run.Recording, metrics.WriteThroughput).Value == 0
}

// sizeRehearsal adapts a rehearsal to what the check has measured. The slowest volume or link serves the copy, as it may in
// production.
func sizeRehearsal(p *rehearsal.Probe, check *results.Check, links []measure.Link, reserve runner.Reserve) {
	const (
		sourceFraction = 5.0 / 6 // of the copy
		spaceFraction  = 0.8     // leaves a margin for the error of the footprint
	)
	speeds := evaluate.HostSpeeds(check, links)
	slowest := slices.MinFunc(speeds, func(a, b evaluate.HostSpeed) int { return cmp.Compare(a.Sends, b.Sends) })
	p.Source = slices.Index(speeds, slowest)
	p.CopySpeed = slowest.Sends / sourceFraction
	p.FillSpeed = slowest.Writes
	p.ReadSpeed = slowest.Reads
	for server, run := range check.Volumes {
		limits := runner.Limits(&run.Recording, reserve)
		p.Space = min(p.Space, int64(spaceFraction*float64(limits.Volume)))
		p.FillSpeed = min(p.FillSpeed, speeds[server].Writes)
		p.ReadSpeed = min(p.ReadSpeed, speeds[server].Reads)
		p.CopySpeed = min(p.CopySpeed, copySpeedOn(limits.CPUs, p.Workload))
	}
	p.CopySpeed = min(p.CopySpeed, p.FillSpeed)
}

// copySpeedOn returns the bytes per second that a server with some CPUs can copy from fast volumes. From five CPUs on, that is
// about the speed of workload.Workload.FastestCopy, because a copy that ends too soon lifts no warning.
func copySpeedOn(cpus float64, w workload.Workload) float64 {
	const usualCPUs, mostCPUs = 2, 5
	return cmp.Or(w.UsualCopy()*min(cpus, mostCPUs)/usualCPUs, math.Inf(1))
}

// rehearse runs the real servers, and adds their incidents and their time to the check.
func rehearse(
	ctx context.Context, r runner.Runner, p *rehearsal.Probe, steadyTime time.Duration, check *results.Check,
) *measure.Rehearsal {
	r.LiveVolume = p.Director()
	result, err := runOnce(ctx, r, runner.ProbeStep{Name: RehearsalStep, Probe: p, Duration: steadyTime, Setup: p.Time()})
	if ctx.Err() != nil {
		check.AddIncident(results.Incident{
			Kind: results.Interrupted, Step: RehearsalStep, At: time.Now().UTC(), Detail: context.Cause(ctx).Error(),
		})
	}
	if err != nil {
		return &measure.Rehearsal{Problem: "It did not start: " + cmderr.Message(err)}
	}
	check.Recording().Ended = result.Ended
	for i, rec := range recordingsOf(result) {
		run := check.Volumes[i]
		run.Ended = rec.Ended
		for _, incident := range rec.Incidents {
			if incident.Kind != results.Interrupted {
				run.Incidents = append(run.Incidents, incident)
			}
		}
		for _, note := range rec.Notes {
			if !slices.Contains(run.Notes, note) {
				run.Notes = append(run.Notes, note)
			}
		}
	}
	if result.Rehearsal == nil {
		return &measure.Rehearsal{Problem: "It ended before its first phase: " + firstIncident(result)}
	}
	return result.Rehearsal
}
