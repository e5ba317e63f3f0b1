package evaluate

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
)

// The rule for a cause in a running cluster; see causeAmong.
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

// serverDelay is the mean latency of a server's probes, in seconds; 0 without samples.
type serverDelay struct {
	name                    string
	roundTrip, write, fsync float64
	queueing                float64 // the part of write beyond the server's fastest one, which distance cannot explain
}

// local returns the delay of the probes without the distance.
func (d serverDelay) local() float64 { return d.queueing + d.fsync }

func (d serverDelay) String() string {
	text := fmt.Sprintf("on average, a round trip took %s and a replicated write %s", seconds(d.roundTrip), seconds(d.write))
	if d.fsync > 0 {
		text += ", to which an fsync added " + seconds(d.fsync)
	}
	return text
}

// serverError returns the error with which a server ended the load, or nil.
func serverError(run *results.Run) *cause.Cause {
	for _, in := range run.Incidents {
		if in.Kind == results.Rejected || in.Kind == results.StoreFull {
			return &cause.Cause{Name: cause.ServerError, Evidence: []string{in.Detail}}
		}
	}
	return nil
}

// clusterCause returns the cause of a threshold that a running cluster missed. That of one server's
// threshold includes this server.
func clusterCause(o outcome) cause.Cause {
	if found := serverError(o.run); found != nil {
		return *found
	}
	rounds := o.violatingRounds()
	if measure.IsScalar(rounds) { // a total has no time of its own, so it borrows that of failed publishes
		acks := slices.Clone(o.run.ServerRounds(measure.PublishAck, ""))
		if failed := slices.DeleteFunc(acks, func(r measure.Round) bool { return r.Distribution == nil || r.Distribution.Lost() == 0 }); len(failed) > 0 {
			rounds = failed
		}
	}
	found := causeAmong(o.run, o.run.Cluster.Servers, rounds)
	if name := o.m.Labels[results.ServerLabel]; name != "" && !slices.Contains(found.Servers, name) {
		return causeAmong(o.run, []string{name}, rounds)
	}
	// Neither a limit on the consumers nor a publish that fails at once slows the probes down.
	limit, acks := o.run.Cluster.MaxAckPending, o.run.Step("workload").ByID(measure.PublishAck)
	switch {
	case found.Name != cause.Unknown && found.Name != cause.NetworkOrCPU:
	case o.m.ID == measure.Undelivered && limit > 0 && limit < defaultMaxAckPending:
		return cause.Cause{Name: cause.ServerError, Evidence: []string{fmt.Sprintf("the servers limit max_ack_pending to %d", limit)}}
	case found.Name == cause.Unknown && measure.MergedRounds(acks.Rounds).Failed > 0:
		return cause.Cause{Name: cause.ServerError, Evidence: acks.Warnings}
	}
	return found
}

// causeAmong compares the probes of some servers during the given rounds. A layer is the cause only if it
// is slow and dominates the others.
func causeAmong(run *results.Run, servers []string, rounds []measure.Round) cause.Cause {
	if lost := serverValue(run, measure.Disconnected, ""); lost > 1 { // a reconnect to another server is faster
		return cause.Cause{Name: cause.Unavailable, Evidence: []string{"this client could not connect to any server for " + seconds(lost)}}
	}
	var delays []serverDelay
	var unelected []string
	var roundTrip, jitter, write, queueing, fsync float64 // the largest of any server
	for _, name := range run.Cluster.Servers {
		mean := func(id string) float64 { return meanDuring(run.ServerRounds(id, name), rounds) }
		fastest := func(id string) float64 {
			return zeroIfNaN(measure.MergedRounds(run.ServerRounds(id, name)).AtLeast().Min())
		}
		d := serverDelay{name: name, roundTrip: mean(measure.RoundTrip), write: mean(measure.ReplicatedWrite), fsync: mean(measure.FsyncDelay)}
		// All round trips count: that to the client's own server crosses none of the routes that its writes need.
		roundTrip, jitter = max(roundTrip, d.roundTrip), max(jitter, d.roundTrip-fastest(measure.RoundTrip))
		if !slices.Contains(servers, name) {
			continue
		}
		if silence := serverValue(run, measure.ServerSilence, name); silence >= maxSilence {
			evidence := fmt.Sprintf("%s did not answer its peers for %s; it was down, cut off, hung or out of space", name, seconds(silence))
			return cause.Cause{Name: cause.Unavailable, Servers: []string{name}, Evidence: []string{evidence}}
		}
		if d.write > 0 {
			d.queueing = d.write - fastest(measure.ReplicatedWrite)
			delays, write, queueing, fsync = append(delays, d), max(write, d.write), max(queueing, d.queueing), max(fsync, d.fsync)
		}
		if len(run.ServerRounds(measure.ReplicatedWrite, name)) == 0 && serverValue(run, measure.FollowerLag, name) < maxFollowerLag {
			unelected = append(unelected, name)
		}
	}
	client := meanDuring(run.ServerRounds(measure.ClientDelay, ""), rounds)
	slowFsync := fsync >= max(minDelay, dominance*queueing)
	stalledWithFastNetwork := queueing+fsync >= max(minDelay, roundTripFactor*roundTrip)
	slowNetwork := write >= fsync && roundTrip >= max(minDelay, write/roundTripFactor)
	stalledBehindDistance := queueing >= minDelay && jitter < minDelay
	switch {
	case client >= max(minDelay, max(queueing, fsync)/clientFactor):
		return cause.Cause{Name: cause.Client, Evidence: []string{"its timers ran " + seconds(client) + " late on average"}}
	case slowFsync, stalledWithFastNetwork:
		return slowest(cause.Storage, delays, serverDelay.local)
	case slowNetwork && !stalledBehindDistance:
		return slowest(cause.NetworkOrCPU, delays, func(d serverDelay) float64 { return d.write })
	case len(unelected) > 0:
		return cause.Cause{Name: cause.Storage, Servers: unelected, Evidence: []string{"it kept up as a follower, but lost every election, in which a candidate must fsync its vote"}}
	case len(delays) == 0:
		return cause.Cause{Name: cause.Unknown, Evidence: []string{notSeparated, "no probe could be placed on " + strings.Join(servers, ", ") + " as the leader"}}
	}
	found := slowest(cause.Unknown, delays, serverDelay.local)
	found.Evidence = slices.Insert(found.Evidence, 0, notSeparated)
	return found
}

const notSeparated = "the evidence does not separate storage, network and CPU"

// serverValue returns a server's value of a scalar metric, or NaN.
func serverValue(run *results.Run, id, server string) float64 {
	if values := results.FiniteStats(profiles.Stat{Name: profiles.StatValue}, run.ServerRounds(id, server)); len(values) > 0 {
		return values[0]
	}
	return math.NaN()
}

// clusterFix returns the fix for a cause from clusterCause.
func clusterFix(c cause.Cause) string {
	servers := cmp.Or(strings.Join(c.Servers, ", "), "the servers")
	switch c.Name {
	case cause.Unavailable:
		return "check the log, the restarts, the free space and the network of " + servers
	case cause.ServerError:
		return "check the servers' logs, and change any limit that the error names"
	case cause.Client:
		return "give storebench more CPU, or run it on another machine than the servers"
	case cause.Storage:
		return "use faster storage for " + servers + "; storebench check DIR on an empty volume of the same kind shows what it lacks"
	case cause.NetworkOrCPU:
		return "check the CPU usage and the network of " + servers + "; if all servers are slow, also the network of this client"
	}
	return "check the log and the CPU usage of " + servers + ", and run storebench check DIR on an empty volume of the same kind"
}

// clusterTexts replace those of incidentFindings that speak of a volume.
var clusterTexts = map[results.IncidentKind]struct{ title, impact, fix string }{
	results.LiveImpact: {
		"The load was stopped to protect live streams", "the cluster has little spare capacity, or other load slowed it down",
		"lower the load, run at off-peak hours, or use a cluster without live streams",
	},
	results.Full: {
		"The load was stopped to protect the volumes", "Raft logs grow while a replica is behind",
		"check the log of the server that was behind; raise --max-footprint to run longer",
	},
	results.Regressed:            {"The cluster is slower than the baseline", "it has less capacity than before", baselineFix},
	results.BaselineInconclusive: {"The comparison with the baseline is inconclusive", "the cluster may have regressed", baselineFix},
	results.ToolError:            {"Streams may be left behind", "they use storage in the account", "run storebench clean with the same address"},
}

// slowest returns a cause that names the servers whose delay is slow and not dominated by another's, with
// the probes of the slowest.
func slowest(name cause.Name, delays []serverDelay, delay func(serverDelay) float64) cause.Cause {
	c := cause.Cause{Name: name}
	d := slices.MaxFunc(delays, func(a, b serverDelay) int { return cmp.Compare(delay(a), delay(b)) })
	for _, other := range delays {
		if delay(other) >= max(minDelay, delay(d)/dominance) {
			c.Servers = append(c.Servers, other.name)
		}
	}
	c.Evidence = []string{d.String()}
	if len(c.Servers) != 1 {
		c.Evidence[0] += " (" + d.name + ")"
	}
	return c
}

// meanDuring returns the mean latency of the rounds that began within one of periods, or 0 if they have
// no samples. An operation that timed out counts with its timeout.
func meanDuring(rounds, periods []measure.Round) float64 {
	during := slices.DeleteFunc(slices.Clone(rounds), func(r measure.Round) bool {
		return !slices.ContainsFunc(periods, func(p measure.Round) bool {
			offset := r.Start.Sub(p.Start)
			return offset >= 0 && offset < duration(p.Elapsed)
		})
	})
	return zeroIfNaN(measure.MergedRounds(during).AtLeast().Mean())
}

func zeroIfNaN(x float64) float64 {
	if math.IsNaN(x) {
		return 0
	}
	return x
}

func seconds(x float64) string { return measure.FormatFixed(x, measure.Seconds) }
