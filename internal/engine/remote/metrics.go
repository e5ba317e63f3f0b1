package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"storebench/internal/engine"
	"storebench/internal/metrics"
	"storebench/internal/sys/volume"
	"storebench/internal/units"
	"storebench/profiles"
	"storebench/profiles/workload"
	"storebench/results"
	"storebench/results/measure"
)

// builtinThresholds fail a cluster by the steady-state criterion of docs/validation.md, and warn of a server
// that would be a poor leader.
var builtinThresholds = []struct {
	level             profiles.Level
	text, why, source string
}{
	{
		profiles.LevelFail, "failed_publishes <= 0", "Publishers get errors, or no ack within 5 s.",
		"That is the default timeout of JetStream clients.",
	},
	{
		profiles.LevelFail, "publish_ack.max < 2s", "Publishes fail, or stall for seconds and risk client timeouts.",
		"nats-server warns at 2 s (readLoopReport in client.go).",
	},
	{
		profiles.LevelFail, "get.max < 2s", "Gets fail, or stall for seconds and risk client timeouts.",
		"This is the threshold of a publish ack. Clients time out after 5 s.",
	},
	{
		profiles.LevelFail, "leaders_lost <= 0",
		"Streams lose their leader under normal load, and reject publishes until a new one is elected.", "",
	},
	{
		profiles.LevelFail, "undelivered_percent <= 2", "Consumers fall behind the publishers.",
		"This is the share of the deliveries that were still missing 2 s after the load.",
	},
	{
		profiles.LevelWarn, "server_silence < 4s", "Streams have no spare replica while a server is unavailable.",
		"After 4 s its groups elect new leaders (minElectionTimeout in raft.go).",
	},
	{
		profiles.LevelWarn, "fsync_delay.p50 < 100ms",
		"Elections, snapshots and periodic syncs are slow on this server.",
		"With 40 ms flushes, the consumers of a real cluster took 20 s to fail over.",
	},
}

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
		Cluster:  &results.Cluster{Servers: []string{}},
		Recording: results.Recording{
			ID: volume.NewRunID("", now), Started: now, Tool: req.Tool, Host: req.Host,
			Labels: req.Labels, Notes: req.Notes,
			Steps: describeSteps(w, duration),
		},
	}
	for _, row := range builtinThresholds {
		t, err := profiles.ParseThreshold(row.text)
		if err != nil {
			return nil, err
		}
		if t.Metric == metrics.Get && w.GetRate() == 0 {
			continue
		}
		t.Level = row.level
		t.Why = row.why
		t.Source = row.source
		run.Thresholds = append(run.Thresholds, t)
	}
	addProfileThresholds(run, req.Profile)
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
		metrics.ConsumerBacklog, metrics.ServerSilence, metrics.FollowerLag, metrics.Disconnected)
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
		if run.StepOf(t.Metric).Name == "" {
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
	if c.run.Cluster.Seconds == 0 {
		return
	}
	totalsRound := measure.Round{Step: stepTotals, Start: c.rounds.start.UTC(), Elapsed: c.run.Cluster.Seconds}
	totalsRound.Add(c.peakBacklog(), measure.Value(metrics.Disconnected, c.totals.disconnected.Seconds()))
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

// peakBacklog returns the largest sample of the consumers' backlog. Its series has the sample of each second,
// followed by the backlog that is left now.
func (c *check) peakBacklog() measure.Measurement {
	samples := c.totals.backlog
	peak := 0.0
	if len(samples) > 0 {
		peak = slices.Max(samples)
	}
	backlog := measure.Value(metrics.ConsumerBacklog, peak)
	backlog.Series = &measure.Series{
		Interval: 1, Before: c.rounds.warmup.Seconds(), Values: append(samples, float64(c.backlog())),
	}
	return backlog
}

// recordGroup adds the latencies of a stream group to the run, and its counts to totalsRound.
func (c *check) recordGroup(g *group, totalsRound *measure.Round) {
	subject := c.run.Workload.Subject(g.index)
	c.recordSeries(stepWorkload, metrics.PublishAck, subject, &g.ack)
	c.recordSeries(stepWorkload, metrics.Delivery, subject, &g.delivery)
	c.recordGets(g)
	acks := c.run.Rounds.Readings(metrics.PublishAck).Of(subject)
	undeliveredPercent := 100 * float64(c.backlogOf(g)) / float64(max(1, c.publisher.Deliveries(g.index)))
	totalsRound.Add(measure.Value(metrics.LeadersLost, float64(g.leadersLost)).Of(subject))
	if len(acks) > 0 { // a quiet group may have had no publish
		totalsRound.Add(measure.Value(metrics.FailedPublishes, float64(acks.Merged().Lost())).Of(subject))
		totalsRound.Add(measure.Value(metrics.Undelivered, undeliveredPercent).Of(subject))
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
func (c *check) recordSeries(step string, metric metrics.Metric, subject string, s *series) {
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
		c.run.Rounds[i].Add(measure.Latency(metric, byRound[round]).Of(subject))
	}
}

// schedule divides the measured time of a load into rounds of equal length.
type schedule struct {
	start  time.Time // of the first round, after the warm-up
	warmup time.Duration
	length time.Duration // of a round
	count  int
}

// newSchedule returns the rounds of a load that begins its warm-up at begin, and then measures for duration.
func newSchedule(begin time.Time, warmup, duration time.Duration) schedule {
	count := max(minRounds, int(duration/roundLength))
	return schedule{start: begin.Add(warmup), warmup: warmup, length: duration / time.Duration(count), count: count}
}

func (s *schedule) startOf(round int) time.Time { return s.start.Add(time.Duration(round) * s.length) }

// series holds the latencies of one metric, by the round in which the operations were due. The methods
// add, addUnsent and take are safe for concurrent use.
type series struct {
	mu sync.Mutex
	// A recorder takes 0.5 MB, so only recent rounds have one. Older recorders are merged into closed, which
	// also counts the operations that failed.
	open   map[int]*measure.Recorder
	closed map[int]*measure.Distribution
}

// add records an operation, unless it was due outside the rounds. A timeout counts as unfinished, and any
// other error as failed.
func (s *series) add(rounds *schedule, due time.Time, took time.Duration, err error) {
	offset := due.Sub(rounds.start)
	total := rounds.length * time.Duration(rounds.count)
	if offset < 0 || offset >= total {
		return
	}
	round := int(offset / rounds.length)
	end := offset%rounds.length + took // since the start of the round
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case err == nil:
		if s.open[round] == nil {
			s.closeBefore(round - 1)
			// The recorder gets the time resolution that a single round over the whole load would have.
			s.open[round] = measure.NewRecorder(1, total)
		}
		s.open[round].Shard(0).Record(end, took)
	case errors.Is(err, nats.ErrTimeout), errors.Is(err, context.DeadlineExceeded):
		s.distribution(round).Censor(end.Seconds(), took.Seconds(), 1)
	default:
		s.distribution(round).Failed++
	}
}

// distribution returns the closed part of a round, which it creates if necessary. The caller holds s.mu.
func (s *series) distribution(round int) *measure.Distribution {
	if s.closed == nil {
		s.closed = map[int]*measure.Distribution{}
	}
	if s.closed[round] == nil {
		s.closed[round] = &measure.Distribution{}
	}
	return s.closed[round]
}

// closeBefore merges the recorders of earlier rounds into s.closed, and releases them. The caller holds s.mu.
func (s *series) closeBefore(round int) {
	if s.open == nil {
		s.open = map[int]*measure.Recorder{}
	}
	for i, recorder := range s.open {
		if i < round {
			s.distribution(i).Merge(recorder.Distribution())
			delete(s.open, i)
		}
	}
}

// addUnsent adds to the last round n requests that were due, but were not sent before the load ended.
func (s *series) addUnsent(rounds *schedule, n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n > 0 {
		s.distribution(rounds.count - 1).Missed += n
	}
}

// take removes and returns the latencies of each round that has operations.
func (s *series) take(rounds *schedule) map[int]*measure.Distribution {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closeBefore(rounds.count)
	byRound := s.closed
	s.closed = nil
	return byRound
}

// totals are the measurements of the cluster as a whole.
type totals struct {
	clientDelay     series
	publishes, gets requests

	// Only check.supervise writes these.
	disconnected time.Duration
	backlog      []float64 // one sample per second
}

// requests tracks the publishes or the gets of all groups, for check.supervise, which ends a lap every
// second. Its methods are safe for concurrent use.
type requests struct {
	mu      sync.Mutex
	err     error         // the first error after the warm-up
	count   int           // of the requests in the current lap
	latency time.Duration // sum over the current lap
	fastest time.Duration // the lowest mean of a lap
}

// add records a request that ends now.
func (r *requests) add(rounds *schedule, due time.Time, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.count++
	r.latency += time.Since(due)
	if !due.Before(rounds.start) {
		r.err = cmp.Or(r.err, err)
	}
}

func (r *requests) firstError() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.err
}

// lap ends the current lap, and returns it.
func (r *requests) lap() lap {
	r.mu.Lock()
	defer r.mu.Unlock()
	mean := r.latency / time.Duration(max(1, r.count))
	isFastest := r.fastest == 0 || mean < r.fastest
	if mean > 0 && isFastest {
		r.fastest = mean
	}
	r.count = 0
	r.latency = 0
	return lap{mean, r.fastest}
}

// lap is the latency of the requests that ended in one second.
type lap struct {
	mean    time.Duration // 0 without requests
	fastest time.Duration // the lowest mean of any lap so far
}

// slowedDown reports whether the latency has risen enough to stop the load on a live account.
func (l lap) slowedDown() bool { return l.mean > max(minSlowAck, liveSlowdown*l.fastest) }

func (l lap) describeRise() string {
	return fmt.Sprintf("their mean rose from %v to %v",
		l.fastest.Round(100*time.Microsecond), l.mean.Round(time.Millisecond))
}
