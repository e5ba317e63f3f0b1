package cause

import (
	"cmp"
	"math"
	"slices"

	"storebench/internal/metrics"
	"storebench/internal/units"
	"storebench/results"
	"storebench/results/measure"
)

// The rule for a cause in a running cluster; see among.
const (
	// minDelay is the mean delay, in seconds, from which a layer is slow. Healthy network volumes
	// need a few milliseconds for an fsync.
	minDelay = 0.02
	// dominance is the factor by which a delay must exceed that of the other layers.
	dominance = 3
	// A layer also delays the writes that pass through it, by up to these factors: a write is replicated, and
	// queues behind the workload on a saturated link. Measured there, a round trip took 1/12 of two writes, and on
	// a hung volume 1/500 (one run each).
	clientFactor, roundTripFactor = 3, 25
	// defaultMaxAckPending is JsDefaultMaxAckPending in nats-server's consumer.go.
	defaultMaxAckPending = 1000
	// maxFollowerLag, in seconds, is far below the delay of a link on which a candidate loses its elections.
	maxFollowerLag = 0.25
	// maxSilence is the time, in seconds, after which a server counts as unavailable: the minimum
	// election timeout (minElectionTimeout in nats-server's raft.go).
	maxSilence = 4
)

// Sign is the observation behind a cause in a running cluster.
type Sign int

// The signs. Some have a Cause.Value.
const (
	SlowProbes      Sign = iota + 1 // see Cause.Delay
	NoProbe                         // no probe could be placed on the servers
	LostElections                   // the servers kept up as followers, but never became leaders
	Silence                         // seconds in which the server did not answer its peers
	NoConnection                    // seconds in which the client reached no server
	LateTimers                      // mean seconds by which the client's timers ran late
	AckLimit                        // the servers' limit on max_ack_pending
	FailedPublishes                 // publishes failed while the probes were fast
	Rejection                       // a server ended the load with an error, which is an incident
	FailedGets                      // gets failed while the probes were fast
)

// ServerDelay is the mean latency of a server's probes, in seconds; 0 without samples.
type ServerDelay struct {
	Server                  string
	RoundTrip, Write, Fsync float64
	queueing                float64 // the part of Write beyond the server's fastest one, which distance cannot explain
}

// local returns the delay of the probes without the distance.
func (d ServerDelay) local() float64 { return d.queueing + d.Fsync }

// InCluster returns the cause of a threshold on a metric that a running cluster missed in the given
// readings. That of one server's threshold includes this server.
func InCluster(run *results.Run, metric metrics.Metric, subject string, missed measure.Readings) Cause {
	if run.HasIncident(results.Rejected, results.StoreFull) {
		return Cause{Name: ServerError, Sign: Rejection}
	}
	acks := run.Rounds.Readings(metrics.PublishAck)
	failed := acks.Where(func(r measure.Reading) bool { return r.Latency != nil && r.Latency.Lost() > 0 })
	if !metric.Is(metrics.Histogram) && len(failed) > 0 { // a total has no time of its own
		missed = failed
	}
	found := among(run, run.Cluster.Servers, missed)
	if metric.Is(metrics.PerServer) && subject != "" && !slices.Contains(found.Servers, subject) {
		return among(run, []string{subject}, missed)
	}
	// Neither a limit on the consumers nor a publish that fails at once slows the probes down.
	switch limit := run.Cluster.MaxAckPending; {
	case found.Name != Unknown && found.Name != NetworkOrCPU:
	case metric == metrics.Undelivered && limit > 0 && limit < defaultMaxAckPending:
		return Cause{Name: ServerError, Sign: AckLimit, Value: float64(limit)}
	case found.Name == Unknown && metric == metrics.Get && missed.Merged().Failed > 0:
		return Cause{Name: ServerError, Sign: FailedGets}
	case found.Name == Unknown && acks.Merged().Failed > 0:
		return Cause{Name: ServerError, Sign: FailedPublishes}
	}
	return found
}

// among compares the probes of some servers during the rounds of missed. A layer is the cause only if it
// is slow and dominates the others.
func among(run *results.Run, servers []string, missed measure.Readings) Cause {
	if lost := run.Rounds.Readings(metrics.Disconnected).Median(); lost > 1 { // a reconnect to another server is faster
		return Cause{Name: Unavailable, Sign: NoConnection, Value: lost}
	}
	var delays []ServerDelay
	var unelected []string
	var roundTrip, jitter, write, queueing, fsync float64 // the largest of any server
	for _, name := range run.Cluster.Servers {
		of := func(m metrics.Metric) measure.Readings { return run.Rounds.Readings(m).Of(name) }
		mean := func(m metrics.Metric) float64 { return meanDuring(of(m), missed) }
		fastest := func(m metrics.Metric) float64 { return zeroIfNaN(of(m).Merged().AtLeast().Min()) }
		d := ServerDelay{
			Server: name, RoundTrip: mean(metrics.RoundTrip),
			Write: mean(metrics.ReplicatedWrite), Fsync: mean(metrics.FsyncDelay),
		}
		// All round trips count: that to the client's own server crosses none of the routes that its writes need.
		roundTrip, jitter = max(roundTrip, d.RoundTrip), max(jitter, d.RoundTrip-fastest(metrics.RoundTrip))
		if !slices.Contains(servers, name) {
			continue
		}
		if silence := of(metrics.ServerSilence).Median(); silence >= maxSilence {
			return Cause{Name: Unavailable, Servers: []string{name}, Sign: Silence, Value: silence}
		}
		if d.Write > 0 {
			d.queueing = d.Write - fastest(metrics.ReplicatedWrite)
			delays = append(delays, d)
			write, queueing, fsync = max(write, d.Write), max(queueing, d.queueing), max(fsync, d.Fsync)
		}
		lag := of(metrics.FollowerLag)
		if len(of(metrics.ReplicatedWrite)) == 0 && len(lag) > 0 && lag.Median() < maxFollowerLag {
			unelected = append(unelected, name)
		}
	}
	client := meanDuring(run.Rounds.Readings(metrics.ClientDelay), missed)

	slowFsync := fsync >= max(minDelay, dominance*queueing)
	stalledWithFastNetwork := queueing+fsync >= max(minDelay, roundTripFactor*roundTrip)
	slowNetwork := write >= fsync && roundTrip >= max(minDelay, write/roundTripFactor)
	stalledBehindDistance := queueing >= minDelay && jitter < minDelay
	switch {
	case client >= max(minDelay, max(queueing, fsync)/clientFactor):
		return Cause{Name: CPU, Sign: LateTimers, Value: client}
	case slowFsync, stalledWithFastNetwork:
		return slowest(Device, delays, ServerDelay.local)
	case slowNetwork && !stalledBehindDistance:
		return slowest(NetworkOrCPU, delays, func(d ServerDelay) float64 { return d.Write })
	case len(unelected) > 0:
		return Cause{Name: Device, Servers: unelected, Sign: LostElections}
	case len(delays) == 0:
		return Cause{Name: Unknown, Sign: NoProbe}
	}
	return slowest(Unknown, delays, ServerDelay.local)
}

// slowest returns a cause that names the servers whose delay is slow and not dominated by another's.
func slowest(name Name, delays []ServerDelay, delay func(ServerDelay) float64) Cause {
	d := slices.MaxFunc(delays, func(a, b ServerDelay) int { return cmp.Compare(delay(a), delay(b)) })
	c := Cause{Name: name, Sign: SlowProbes, Delay: &d}
	for _, other := range delays {
		if delay(other) >= max(minDelay, delay(d)/dominance) {
			c.Servers = append(c.Servers, other.Server)
		}
	}
	return c
}

// meanDuring returns the mean latency of the readings that began within a round of periods, or 0 if they
// have no samples. An operation that timed out counts with its timeout.
func meanDuring(readings, periods measure.Readings) float64 {
	during := readings.Where(func(r measure.Reading) bool {
		return slices.ContainsFunc(periods, func(p measure.Reading) bool {
			offset := r.Start.Sub(p.Start)
			return offset >= 0 && offset < units.FromSeconds(p.Elapsed)
		})
	})
	return zeroIfNaN(during.Merged().AtLeast().Mean())
}

func zeroIfNaN(x float64) float64 {
	if math.IsNaN(x) {
		return 0
	}
	return x
}
