package remote

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// thresholds fail a cluster by the steady-state criterion of docs/validation.md, and warn of a server
// that would be a poor leader.
var thresholds = []struct {
	level     profiles.Level
	text, why string
}{
	{profiles.LevelFail, "failed_publishes <= 0", "Publishers get errors, or no ack within 5 s. That is the default timeout of JetStream clients."},
	{profiles.LevelFail, "publish_ack.max < 2s", "Publishes fail, or stall for seconds and risk client timeouts. nats-server warns at 2 s (readLoopReport in client.go)."},
	{profiles.LevelFail, "leader_changes <= 0", "Streams lose their leader under normal load, and reject publishes until a new one is elected."},
	{profiles.LevelFail, "undelivered_percent <= 2", "Consumers fall behind the publishers. This is the share of the deliveries that were still missing 2 s after the load."},
	{profiles.LevelWarn, "server_silence < 4s", "Streams have no spare replica while a server is unavailable. After 4 s its groups elect new leaders (minElectionTimeout in raft.go)."},
	{profiles.LevelWarn, "fsync_delay.p50 < 100ms", "Elections, snapshots and periodic syncs are slow on this server. With 40 ms flushes, the consumers of a real cluster took 20 s to fail over."},
}

// describe sets the profile of a run and the metrics of its steps.
func describe(run *results.Run, w profiles.Workload) error {
	run.Profile = profiles.Profile{Name: "cluster", Version: 1, Description: "The workload on a running cluster.", Workload: w, Rounds: 1, Steps: []profiles.Step{}}
	for _, row := range thresholds {
		t, err := profiles.ParseThreshold(row.text)
		if err != nil {
			return err
		}
		t.Level, t.Rationale = row.level, row.why
		run.Profile.Thresholds = append(run.Profile.Thresholds, t)
	}
	latency := func(id, title string) measure.Metric {
		return measure.Metric{ID: id, Title: title, Unit: measure.Seconds}
	}
	count := func(id, title string) measure.Metric {
		return measure.Metric{ID: id, Title: title, Unit: measure.Count, Scalar: true}
	}
	period := func(id, title string) measure.Metric {
		return measure.Metric{ID: id, Title: title, Unit: measure.Seconds, Scalar: true}
	}
	add := func(name string, metrics ...measure.Metric) {
		run.Steps = append(run.Steps, results.Step{Name: name, Probe: "client", Parameters: map[string]string{}, Metrics: metrics})
	}
	add("workload", latency(measure.PublishAck, "publish ack"))
	if w.Consumers > 0 {
		run.Steps[0].Metrics = append(run.Steps[0].Metrics, latency(measure.Delivery, "delivery"))
	}
	add("totals", count("failed_publishes", "failed publishes"), count("leader_changes", "leader changes"),
		count(measure.Undelivered, "undelivered at the end, %"), count(measure.ConsumerBacklog, "consumer backlog, max messages"),
		period(measure.ServerSilence, "time without contact"))
	add("servers", latency(measure.RoundTrip, ""), latency(measure.ReplicatedWrite, ""), latency(measure.Erase, ""), latency(measure.FsyncDelay, "fsync delay"))
	add("evidence", latency(measure.LeaderAck, ""), latency(measure.ClientDelay, ""),
		period(measure.FollowerLag, ""), period(measure.Disconnected, ""))
	run.Steps[3].Informative = true
	return nil
}

// record adds the measurements to the steps that describe declared.
func (c *check) record() {
	add := func(id, server string, rounds ...measure.Round) {
		for i, step := range c.run.Steps {
			at := slices.IndexFunc(step.Metrics, func(m measure.Metric) bool { return m.ID == id })
			if at < 0 || len(rounds) == 0 && id != measure.FsyncDelay { // a server without a probe must not pass
				continue
			}
			m := measure.Measurement{Metric: id, ID: id, Title: step.Metrics[at].Title, Unit: step.Metrics[at].Unit, Rounds: append([]measure.Round{}, rounds...)}
			if server != "" {
				m.Labels = map[string]string{results.ServerLabel: server}
			}
			if step.Informative {
				m.Kind = measure.Harness
			}
			if id == measure.PublishAck && c.totals.firstError != nil {
				m.Warnings = []string{"first error: " + c.totals.firstError.Error()}
			}
			c.run.Steps[i].Measurements, c.run.Steps[i].Rounds = append(step.Measurements, m), max(step.Rounds, len(rounds))
		}
	}
	total := func(x float64) measure.Round {
		return measure.Round{Start: c.rounds.start.UTC(), Elapsed: c.run.Cluster.Seconds, Value: &x}
	}
	if c.run.Cluster.Seconds == 0 {
		return
	}
	t := &c.totals
	t.mu.Lock() // publishes that were abandoned may still return
	defer t.mu.Unlock()
	acks, backlog := t.ack.rounds(&c.rounds), total(slices.Max(append(t.backlog, 0)))
	backlog.Series = &measure.Series{Interval: 1, Before: c.rounds.warmup.Seconds(), Values: append(t.backlog, float64(c.backlog()))}
	add(measure.PublishAck, "", acks...)
	add(measure.Delivery, "", t.delivery.rounds(&c.rounds)...)
	add(measure.ClientDelay, "", t.clientDelay.rounds(&c.rounds)...)
	add("failed_publishes", "", total(float64(measure.MergedRounds(acks).Lost())))
	add("leader_changes", "", total(float64(t.leaderChanges)))
	add(measure.Undelivered, "", total(100*float64(c.backlog())/float64(max(1, c.publisher.Deliveries.Load()))))
	add(measure.ConsumerBacklog, "", backlog)
	add(measure.Disconnected, "", total(t.disconnected.Seconds()))
	for _, name := range c.run.Cluster.Servers {
		s := c.servers[name]
		add(measure.ServerSilence, name, total(s.silence.Seconds()))
		if len(s.lag) > 0 && s.probe != nil { // it explains a probe that did not move
			add(measure.FollowerLag, name, total(measure.Median(s.lag)))
		}
		add(measure.RoundTrip, name, s.roundTrip.rounds(&c.rounds)...)
		add(measure.ReplicatedWrite, name, s.write.rounds(&c.rounds)...)
		add(measure.Erase, name, s.erase.rounds(&c.rounds)...)
		add(measure.FsyncDelay, name, s.fsync.rounds(&c.rounds)...)
		add(measure.LeaderAck, name, s.ack.rounds(&c.rounds)...)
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
		s.open[round] = measure.NewRecorder(1, rounds.length*time.Duration(rounds.count)) // the time resolution of one long round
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

// rounds returns a copy of the rounds that have operations.
func (s *series) rounds(rounds *schedule) (all []measure.Round) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closeBefore(rounds.count)
	for _, i := range slices.Sorted(maps.Keys(s.closed)) {
		all = append(all, measure.Round{Start: rounds.startOf(i).UTC(), Elapsed: rounds.length.Seconds(), Distribution: s.closed[i]})
	}
	s.closed = nil
	return all
}

// totals are the measurements of the cluster as a whole.
type totals struct {
	ack, delivery, clientDelay series
	disconnected               time.Duration // only the supervisor writes it
	leaderChanges              int           // guarded by check.mu

	mu         sync.Mutex
	backlog    []float64 // one sample per lap
	firstError error
	lapAcks    int           // publishes since the last lap
	lapLatency time.Duration // their total
}

// addPublish records a publish that ends now.
func (t *totals) addPublish(rounds *schedule, due time.Time, err error) {
	t.ack.add(rounds, due, time.Since(due), err)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lapAcks, t.lapLatency = t.lapAcks+1, t.lapLatency+time.Since(due)
	if !due.Before(rounds.start) {
		t.firstError = cmp.Or(t.firstError, err)
	}
}

// addUnsent records publishes that were due, but got no turn before the end.
func (t *totals) addUnsent(rounds *schedule, n int64) {
	t.ack.mu.Lock()
	defer t.ack.mu.Unlock()
	if n > 0 {
		t.ack.distribution(rounds.count - 1).Missed += n
	}
}

// lap records a sample of the backlog. It returns the mean latency of the publishes since the last lap,
// or 0 if there were none, and whether any publish has failed.
func (t *totals) lap(backlog int64) (mean time.Duration, failed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	mean = t.lapLatency / time.Duration(max(1, t.lapAcks))
	t.backlog, t.lapAcks, t.lapLatency = append(t.backlog, float64(backlog)), 0, 0
	return mean, t.firstError != nil
}
