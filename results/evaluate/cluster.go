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
	// A layer also delays the writes that pass through it, by up to these factors: a write takes two requests
	// and two rounds of replication, and queues behind the workload on a saturated link. Measured there, a
	// round trip took 1/12 of a write, and on a hung volume 1/500 (one run each).
	clientFactor, roundTripFactor = 6, 50
	// roundTripsPerWrite estimates a memory write where there is no memory storage. Healthy servers took 3 to 6.
	roundTripsPerWrite = 5
	// maxFollowerLag, in seconds, is far below the delay of a link on which a candidate loses its elections.
	maxFollowerLag = 0.25
	// maxSilence is the time, in seconds, after which a server counts as unavailable: the minimum
	// election timeout (minElectionTimeout in nats-server's raft.go).
	maxSilence = 4
)

// serverDelay is the mean latency of a server's probes, in seconds.
type serverDelay struct {
	name                    string
	roundTrip, memory, file float64 // memory is NaN without memory storage
}

// base returns the latency of a write without its fsync.
func (d serverDelay) base() float64 {
	if math.IsNaN(d.memory) {
		return roundTripsPerWrite * d.roundTrip
	}
	return d.memory
}

// storage returns the time that an fsync adds.
func (d serverDelay) storage() float64 { return d.file - d.base() }

func (d serverDelay) String() string {
	if math.IsNaN(d.memory) {
		return fmt.Sprintf("on average, a file write took %s and a round trip %s", seconds(d.file), seconds(d.roundTrip))
	}
	return fmt.Sprintf("on average, a file write took %s, a memory write %s and a round trip %s", seconds(d.file), seconds(d.memory), seconds(d.roundTrip))
}

// clusterCause returns the cause of a threshold that a running cluster missed. That of one server's
// threshold includes this server.
func clusterCause(o outcome) cause.Cause {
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
	var roundTrip, base, storage float64 // the largest of any server
	for _, name := range servers {
		if silence := serverValue(run, measure.ServerSilence, name); silence >= maxSilence {
			evidence := fmt.Sprintf("%s did not answer its peers for %s; it was down, cut off or hung", name, seconds(silence))
			return cause.Cause{Name: cause.Unavailable, Servers: []string{name}, Evidence: []string{evidence}}
		}
		mean := func(id string) float64 { return meanDuring(run.ServerRounds(id, name), rounds) }
		d := serverDelay{name, mean(measure.RoundTrip), mean(measure.MemoryWrite), mean(measure.FileWrite)}
		if !math.IsNaN(d.storage() + d.roundTrip) {
			delays, roundTrip, base, storage = append(delays, d), max(roundTrip, d.roundTrip), max(base, d.base()), max(storage, d.storage())
		}
		if len(run.ServerRounds(measure.FileWrite, name)) == 0 && serverValue(run, measure.FollowerLag, name) < maxFollowerLag {
			unelected = append(unelected, name)
		}
	}
	client := meanDuring(run.ServerRounds(measure.ClientDelay, ""), rounds)
	switch {
	case client >= max(minDelay, base/clientFactor, storage/clientFactor):
		return cause.Cause{Name: cause.Client, Evidence: []string{"its timers ran " + seconds(client) + " late on average"}}
	case storage >= max(minDelay, dominance*base):
		return slowest(cause.Storage, delays, storage, serverDelay.storage)
	case base >= storage && roundTrip >= max(minDelay, base/roundTripFactor):
		return slowest(cause.NetworkOrCPU, delays, base, serverDelay.base)
	case len(unelected) > 0:
		return cause.Cause{Name: cause.Storage, Servers: unelected, Evidence: []string{"it kept up as a follower, but lost every election, in which a candidate must fsync its vote"}}
	case len(delays) == 0:
		return cause.Cause{Name: cause.Unknown, Evidence: []string{notSeparated, "no probe could be placed on " + strings.Join(servers, ", ") + " as the leader"}}
	}
	// Even a memory stream keeps its Raft term on the volume, so a hung volume stalls both kinds of write.
	found := slowest(cause.Unknown, delays, base+storage, func(d serverDelay) float64 { return d.file })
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
		return "check the log, the restarts and the network of " + servers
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
	results.Regressed:            {"The cluster is slower than the baseline", "it has less capacity than before", baselineFix},
	results.BaselineInconclusive: {"The comparison with the baseline is inconclusive", "the cluster may have regressed", baselineFix},
	results.ToolError:            {"Streams were left behind", "they reserve storage in the account", "run storebench clean with the same address"},
}

// slowest returns a cause that names the servers whose delay is slow and not dominated by peak, with
// the probes of the slowest.
func slowest(name cause.Name, delays []serverDelay, peak float64, delay func(serverDelay) float64) cause.Cause {
	c := cause.Cause{Name: name}
	for _, d := range delays {
		if delay(d) >= max(minDelay, peak/dominance) {
			c.Servers = append(c.Servers, d.name)
		}
	}
	d := slices.MaxFunc(delays, func(a, b serverDelay) int { return cmp.Compare(delay(a), delay(b)) })
	c.Evidence = []string{d.String()}
	if len(c.Servers) != 1 {
		c.Evidence[0] += " (" + d.name + ")"
	}
	return c
}

// meanDuring returns the mean latency of the rounds that began within one of periods, or NaN if they have
// no samples. An operation that timed out counts with its timeout.
func meanDuring(rounds, periods []measure.Round) float64 {
	during := slices.DeleteFunc(slices.Clone(rounds), func(r measure.Round) bool {
		return !slices.ContainsFunc(periods, func(p measure.Round) bool {
			offset := r.Start.Sub(p.Start)
			return offset >= 0 && offset < duration(p.Elapsed)
		})
	})
	return measure.MergedRounds(during).AtLeast().Mean()
}

func seconds(x float64) string { return measure.FormatFixed(x, measure.Seconds) }
