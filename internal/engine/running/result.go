package running

import (
	"maps"
	"slices"
	"strings"
	"time"

	"storebench/internal/engine"
	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/sys/volume"
	"storebench/internal/text/units"
)

// The steps of a run. All of them cover the same time.
const (
	stepWorkload = "workload" // publishes and deliveries
	stepGets     = "gets"
	stepTotals   = "totals"   // one round with the values of the whole load
	stepServers  = "servers"  // the probes of each server; a slow probe may miss rounds
	stepEvidence = "evidence" // helps to find causes; no built-in threshold depends on it
)

// newRun returns the result of a check before its load has run.
func newRun(req engine.Request, duration time.Duration) (*results.Run, error) {
	now := time.Now().UTC()
	w := req.Profile.Workload
	run := &results.Run{
		Profile:  results.Profile{Name: "cluster", Version: 3, Duration: units.Duration(duration)},
		Workload: w,
		Cluster:  &results.RunningCluster{Servers: []string{}},
		Recording: results.Recording{
			ID: volume.NewRunID("", now), Started: now, Tool: req.Tool, Host: req.Host,
			Labels: req.Labels, Command: req.Command, Notes: req.Notes, Assumptions: req.Assumptions,
			Steps: describeSteps(w, duration),
		},
	}
	run.Thresholds = run.BuiltInThresholds()
	addProfileThresholds(run, req.Profile)
	run.Omitted = profiles.Omitted(run.Thresholds, run.BuiltInThresholds())
	return run, run.Override(req.Thresholds...)
}

// describeSteps returns the steps of a check of w, with the metrics that each is expected to measure.
func describeSteps(w workload.Workload, duration time.Duration) []results.Step {
	rounds := newSchedule(time.Time{}, 0, duration)
	step := func(name string, measured ...metrics.Metric) results.Step {
		return results.Step{Name: name, Metrics: measured, Rounds: rounds.count, Seconds: rounds.length.Seconds()}
	}
	latencies := []metrics.Metric{metrics.PublishAck}
	if w.ConsumerCount() > 0 {
		latencies = append(latencies, metrics.Delivery)
	}
	totals := step(stepTotals, metrics.FailedPublishes, metrics.LeadersLost, metrics.Undelivered,
		metrics.ServerSilence, metrics.FollowerLag, metrics.Disconnected)
	totals.Rounds = 1
	totals.Seconds = duration.Seconds()
	steps := []results.Step{
		step(stepWorkload, latencies...),
		totals,
		step(stepServers, metrics.RoundTrip, metrics.ReplicatedWrite, metrics.Erase, metrics.FsyncDelay),
		step(stepEvidence, metrics.LeaderAck, metrics.ClientDelay),
	}
	if w.GetRate() > 0 {
		steps = append(steps, step(stepGets, metrics.Get))
	}
	return steps
}

// addProfileThresholds adds the thresholds that p sets itself rather than inherits. Each replaces a built-in
// threshold with the same ID and level. For a user's profile, a note lists what a client cannot measure.
func addProfileThresholds(run *results.Run, p *profiles.Profile) {
	var unmeasured []string
	for _, t := range p.Thresholds {
		same := func(old profiles.Threshold) bool { return old.String() == t.String() && old.Level == t.Level }
		if t.Inherited || !t.When.Holds(p.Workload) || slices.ContainsFunc(run.Thresholds, same) {
			continue
		}
		measured := run.StepOf(t.Metric).Name != ""
		if !measured {
			unmeasured = append(unmeasured, t.ID())
			continue
		}
		replaced := func(old profiles.Threshold) bool { return old.ID() == t.ID() && old.Level == t.Level }
		run.Thresholds = append(slices.DeleteFunc(run.Thresholds, replaced), t)
	}
	isBuiltIn := slices.Contains(profiles.Names(), p.Name)
	if unmeasured != nil && !isBuiltIn {
		slices.Sort(unmeasured)
		run.Notes = append(slices.Clip(run.Notes), "the profile's thresholds on these were not evaluated, because a "+
			"client cannot measure them: "+strings.Join(slices.Compact(unmeasured), ", "))
	}
}

// record adds the measurements to the run, unless the load ended during its warm-up.
func (c *check) record() {
	if !c.hasMeasured() {
		return
	}
	totalsRound := measure.Round{Step: stepTotals, Start: c.rounds.start.UTC(), Elapsed: c.run.Cluster.Seconds}
	totalsRound.Add(measure.Value(metrics.Disconnected, c.totals.disconnected.Seconds()))
	for _, g := range c.groups {
		c.recordGroup(g, &totalsRound)
	}
	c.recordFirstError(stepWorkload, c.totals.publishes.firstError())
	c.recordFirstError(stepGets, c.totals.gets.firstError())
	c.recordSeries(stepEvidence, metrics.ClientDelay, "", &c.totals.clientDelay)
	for _, name := range c.run.Cluster.Servers {
		c.recordServer(c.servers[name], &totalsRound)
	}
	c.run.Rounds = append(c.run.Rounds, totalsRound)
	slices.SortStableFunc(c.run.Rounds, func(a, b measure.Round) int { return a.Start.Compare(b.Start) })
}

// recordGroup adds the latencies of a stream group to the run, and its counts to totalsRound.
func (c *check) recordGroup(g *group, totalsRound *measure.Round) {
	scope := c.run.Workload.Scope(g.index)
	c.recordSeries(stepWorkload, metrics.PublishAck, scope, &g.ack)
	c.recordSeries(stepWorkload, metrics.Delivery, scope, &g.delivery)
	c.recordGets(g)
	acks := c.run.Rounds.Readings(metrics.PublishAck).Of(scope)
	undeliveredPercent := 100 * float64(c.backlogOf(g)) / float64(max(1, c.publisher.Deliveries(g.index)))
	totalsRound.Add(measure.Value(metrics.LeadersLost, float64(g.leadersLost)).Of(scope))
	if len(acks) > 0 { // a quiet group may have had no publish
		totalsRound.Add(measure.Value(metrics.FailedPublishes, float64(acks.Merged().Lost())).Of(scope))
		totalsRound.Add(measure.Value(metrics.Undelivered, undeliveredPercent).Of(scope))
	}
}

// recordServer adds the latencies of a server to the run, and its other values to totalsRound.
func (c *check) recordServer(s *server, totalsRound *measure.Round) {
	totalsRound.Add(measure.Value(metrics.ServerSilence, s.silence.Seconds()).Of(s.name))
	if len(s.lag) > 0 && s.probe != nil { // a lag explains why the server did not become its probe's leader
		totalsRound.Add(measure.Value(metrics.FollowerLag, measure.Median(s.lag)).Of(s.name))
	}
	c.recordSeries(stepServers, metrics.RoundTrip, s.name, &s.roundTrip)
	c.recordSeries(stepServers, metrics.ReplicatedWrite, s.name, &s.write)
	c.recordSeries(stepServers, metrics.Erase, s.name, &s.erase)
	c.recordSeries(stepServers, metrics.FsyncDelay, s.name, &s.fsync)
	c.recordSeries(stepEvidence, metrics.LeaderAck, s.name, &s.ack)
}

// recordFirstError makes err, unless it is nil, the warning of a step's first round.
func (c *check) recordFirstError(step string, err error) {
	i := slices.IndexFunc(c.run.Rounds, func(r measure.Round) bool { return r.Step == step })
	if err != nil && i >= 0 {
		c.run.Rounds[i].Warnings = []string{"first error: " + err.Error()}
	}
}

// recordSeries moves the latencies of s to the rounds of a step, and creates the rounds that are missing.
func (c *check) recordSeries(step string, metric metrics.Metric, scope string, s *series) {
	byRound := s.take(&c.rounds)
	for _, round := range slices.Sorted(maps.Keys(byRound)) {
		start := c.rounds.startOf(round).UTC()
		i := slices.IndexFunc(c.run.Rounds, func(r measure.Round) bool {
			return r.Step == step && r.Start.Equal(start)
		})
		if i < 0 {
			i = len(c.run.Rounds)
			added := measure.Round{Step: step, Start: start, Elapsed: c.rounds.length.Seconds()}
			c.run.Rounds = append(c.run.Rounds, added)
		}
		c.run.Rounds[i].Add(measure.Latency(metric, byRound[round]).Of(scope))
	}
}
