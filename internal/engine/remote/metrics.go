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
	"storebench/results"
	"storebench/results/measure"
)

// thresholds fail a cluster by the steady-state criterion of docs/validation.md, and warn of a server
// that would be a poor leader.
var thresholds = []struct {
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

// The steps of a run. They overlap, and differ in their rounds: the totals have one, a slow probe may miss
// some, and no threshold depends on the evidence.
const (
	stepWorkload = "workload"
	stepGets     = "gets"
	stepTotals   = "totals"
	stepServers  = "servers"
	stepEvidence = "evidence"
)

// newRun returns the result of a check before its load has run.
func newRun(req engine.Request, duration time.Duration) (*results.Run, error) {
	now, w := time.Now().UTC(), req.Profile.Workload
	latencies := []metrics.Metric{metrics.PublishAck}
	if w.ConsumerCount() > 0 {
		latencies = append(latencies, metrics.Delivery)
	}
	rounds := newSchedule(now, 0, duration)
	step := func(name string, measured ...metrics.Metric) results.Step {
		return results.Step{Name: name, Metrics: measured, Rounds: rounds.count, Seconds: rounds.length.Seconds()}
	}
	totals := step(stepTotals, metrics.FailedPublishes, metrics.LeadersLost, metrics.Undelivered,
		metrics.ConsumerBacklog, metrics.ServerSilence, metrics.FollowerLag, metrics.Disconnected)
	totals.Rounds, totals.Seconds = 1, duration.Seconds()
	run := &results.Run{
		Profile:  results.Profile{Name: "cluster", Version: 3, Duration: units.Duration(duration)},
		Workload: w, Cluster: &results.Cluster{Servers: []string{}},
		Recording: results.Recording{
			ID: volume.NewRunID("", now), Started: now, Tool: req.Tool, Host: req.Host,
			Labels: req.Labels, Notes: req.Notes,
			Steps: []results.Step{
				step(stepWorkload, latencies...), totals,
				step(stepServers, metrics.RoundTrip, metrics.ReplicatedWrite, metrics.Erase, metrics.FsyncDelay),
				step(stepEvidence, metrics.LeaderAck, metrics.ClientDelay),
			},
		},
	}
	if w.GetRate() > 0 {
		run.Steps = append(run.Steps, step(stepGets, metrics.Get))
	}
	for _, row := range thresholds {
		t, err := profiles.ParseThreshold(row.text)
		if err != nil {
			return nil, err
		}
		if t.Metric == metrics.Get && w.GetRate() == 0 {
			continue
		}
		t.Level, t.Why, t.Source = row.level, row.why, row.source
		run.Thresholds = append(run.Thresholds, t)
	}
	addThresholds(run, req.Profile)
	return run, run.Override(req.Thresholds...)
}

// addThresholds adds those that a user's profile sets itself, and notes the ones that a client cannot measure.
func addThresholds(run *results.Run, p *profiles.Profile) {
	var unmeasured []string
	for _, t := range p.Thresholds {
		same := func(old profiles.Threshold) bool { return old.String() == t.String() && old.Level == t.Level }
		switch {
		case t.Inherited, !t.When.Holds(p.Workload), slices.ContainsFunc(run.Thresholds, same):
		case run.StepOf(t.Metric).Name == "":
			unmeasured = append(unmeasured, t.ID())
		default:
			replaced := func(old profiles.Threshold) bool { return old.ID() == t.ID() && old.Level == t.Level }
			run.Thresholds = append(slices.DeleteFunc(run.Thresholds, replaced), t)
		}
	}
	if unmeasured != nil && !slices.Contains(profiles.Names(), p.Name) {
		slices.Sort(unmeasured)
		run.Notes = append(slices.Clip(run.Notes), "the profile's thresholds on these were not evaluated, because a "+
			"client cannot measure them: "+strings.Join(slices.Compact(unmeasured), ", "))
	}
}

// record adds the measurements to the run.
func (c *check) record() {
	if c.run.Cluster.Seconds == 0 {
		return
	}
	t := &c.totals
	backlog := measure.Value(metrics.ConsumerBacklog, slices.Max(append(t.backlog, 0)))
	backlog.Series = &measure.Series{
		Interval: 1, Before: c.rounds.warmup.Seconds(), Values: append(t.backlog, float64(c.backlog())),
	}
	totals := measure.Round{Step: stepTotals, Start: c.rounds.start.UTC(), Elapsed: c.run.Cluster.Seconds}
	totals.Add(backlog, measure.Value(metrics.Disconnected, t.disconnected.Seconds()))
	for _, g := range c.groups {
		subject := c.run.Workload.Subject(g.index)
		c.recordSeries(stepWorkload, metrics.PublishAck, subject, &g.ack)
		c.recordSeries(stepWorkload, metrics.Delivery, subject, &g.delivery)
		c.recordGets(g)
		acks := c.run.Rounds.Readings(metrics.PublishAck).Of(subject)
		undelivered := 100 * float64(c.backlogOf(g)) / float64(max(1, c.publisher.Deliveries(g.index)))
		totals.Add(measure.Value(metrics.LeadersLost, float64(g.leadersLost)).Of(subject))
		if len(acks) > 0 { // a quiet group may have had no publish
			totals.Add(measure.Value(metrics.FailedPublishes, float64(acks.Merged().Lost())).Of(subject))
			totals.Add(measure.Value(metrics.Undelivered, undelivered).Of(subject))
		}
	}
	c.recordFirstError(stepWorkload, t.publishes.firstError())
	c.recordFirstError(stepGets, t.gets.firstError())
	c.recordSeries(stepEvidence, metrics.ClientDelay, "", &t.clientDelay)
	for _, name := range c.run.Cluster.Servers {
		s := c.servers[name]
		totals.Add(measure.Value(metrics.ServerSilence, s.silence.Seconds()).Of(name))
		if len(s.lag) > 0 && s.probe != nil { // it explains a probe that did not move
			totals.Add(measure.Value(metrics.FollowerLag, measure.Median(s.lag)).Of(name))
		}
		c.recordSeries(stepServers, metrics.RoundTrip, name, &s.roundTrip)
		c.recordSeries(stepServers, metrics.ReplicatedWrite, name, &s.write)
		c.recordSeries(stepServers, metrics.Erase, name, &s.erase)
		c.recordSeries(stepServers, metrics.FsyncDelay, name, &s.fsync)
		c.recordSeries(stepEvidence, metrics.LeaderAck, name, &s.ack)
	}
	c.run.Rounds = append(c.run.Rounds, totals)
	slices.SortStableFunc(c.run.Rounds, func(a, b measure.Round) int { return a.Start.Compare(b.Start) })
}

// recordFirstError adds err, unless it is nil, to the warnings of a step.
func (c *check) recordFirstError(step string, err error) {
	i := slices.IndexFunc(c.run.Rounds, func(r measure.Round) bool { return r.Step == step })
	if err != nil && i >= 0 {
		c.run.Rounds[i].Warnings = []string{"first error: " + err.Error()}
	}
}

// recordSeries adds the latencies of s to the rounds of a step.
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
	start          time.Time
	warmup, length time.Duration
	count          int
}

func newSchedule(begin time.Time, warmup, duration time.Duration) schedule {
	count := max(minRounds, int(duration/roundLength))
	return schedule{begin.Add(warmup), warmup, duration / time.Duration(count), count}
}

func (s *schedule) startOf(round int) time.Time { return s.start.Add(time.Duration(round) * s.length) }

// series holds the latencies of one metric, by the round in which the operations were due. Its methods
// are safe for concurrent use.
type series struct {
	mu     sync.Mutex
	open   map[int]*measure.Recorder // of recent rounds; each takes 0.5 MB
	closed map[int]*measure.Distribution
}

// add records an operation, unless it was due outside the rounds. One that timed out counts as unfinished.
func (s *series) add(rounds *schedule, due time.Time, took time.Duration, err error) {
	offset := due.Sub(rounds.start)
	if offset < 0 || offset >= rounds.length*time.Duration(rounds.count) {
		return
	}
	round, end := int(offset/rounds.length), offset%rounds.length+took
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case err == nil && s.open[round] == nil:
		s.closeBefore(round - 1)
		// It has the time resolution of one long round.
		s.open[round] = measure.NewRecorder(1, rounds.length*time.Duration(rounds.count))
		fallthrough
	case err == nil:
		s.open[round].Shard(0).Record(end, took)
	case errors.Is(err, nats.ErrTimeout), errors.Is(err, context.DeadlineExceeded):
		s.distribution(round).Censor(end.Seconds(), took.Seconds(), 1)
	default:
		s.distribution(round).Failed++
	}
}

// distribution returns the closed part of a round.
func (s *series) distribution(round int) *measure.Distribution {
	if s.closed == nil {
		s.closed = map[int]*measure.Distribution{}
	}
	s.closed[round] = cmp.Or(s.closed[round], &measure.Distribution{})
	return s.closed[round]
}

// closeBefore releases the recorders of earlier rounds.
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

// addUnsent records requests that were due, but got no turn before the end.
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

	// Only the supervisor writes these.
	disconnected time.Duration
	backlog      []float64 // one sample per lap
}

// requests tracks the publishes or the gets of all groups, for the supervisor. Its methods are safe for
// concurrent use.
type requests struct {
	mu      sync.Mutex
	err     error         // the first after the warm-up
	count   int           // since the last lap
	latency time.Duration // their total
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
	if mean > 0 {
		r.fastest = min(mean, cmp.Or(r.fastest, mean))
	}
	r.count, r.latency = 0, 0
	return lap{mean, r.fastest}
}

// lap has the mean latency of one second, which is 0 without requests, and that of the fastest second so far.
type lap struct{ mean, fastest time.Duration }

func (l lap) slowedDown() bool { return l.mean > max(minSlowAck, liveSlowdown*l.fastest) }

func (l lap) describeRise() string {
	return fmt.Sprintf("their mean rose from %v to %v",
		l.fastest.Round(100*time.Microsecond), l.mean.Round(time.Millisecond))
}
