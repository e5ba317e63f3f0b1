package capacity

// This file sizes a volume for the load of a run, with what the run has observed.

import (
	"slices"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

// sizingOfRun returns the sizing of a load, which is that of a run or stands for it, on a device like the run's. The verdict rests
// on the run's demand. Wherever that exceeds the formula's, each server's demand is raised by the same factor.
func sizingOfRun(run *results.Run, load workload.Workload, thresholds []profiles.Threshold) sizing {
	s := newSizing(load, thresholds)
	if len(run.Rounds) == 0 {
		return s
	}
	if !run.Volume.LimitsWriteback() {
		s = s.withLongQueue(run.Host.WritebackAge())
	}
	observed := evaluate.DemandOf(run)
	if observed == nil {
		return s
	}
	modeled := newServerSizing(run.Workload)
	raised := func(own, modeled, observed float64) float64 {
		if modeled == 0 {
			return max(own, observed)
		}
		return max(own, own/modeled*observed)
	}
	var replacementReads float64
	if r := evaluate.ReplacementOf(run); r != nil {
		replacementReads = r.Turns.Reads.Work
	}
	for i := range s.servers {
		server := &s.servers[i]
		d := &server.demand
		d.WriteIOPS = raised(d.WriteIOPS, modeled.demand.WriteIOPS, observed.WriteIOPS)
		d.ReadIOPS = raised(d.ReadIOPS, modeled.demand.ReadIOPS, observed.ReadIOPS)
		d.WriteThroughput = raised(d.WriteThroughput, modeled.demand.WriteThroughput, observed.WriteThroughput)
		d.ReadThroughput = raised(d.ReadThroughput, modeled.demand.ReadThroughput, observed.ReadThroughput)
		turns := &server.replacement.Turns
		turns.Work = raised(turns.Work, modeled.replacement.Turns.Work, replacementReads)
	}
	s.demand = slices.MaxFunc(s.servers, byReadFraction).demand
	return s
}

// Shortage is a rate of which a volume has less than is recommended, or an fsync latency that is higher.
type Shortage struct {
	Resource          Resource
	Required, Offered float64
}

// ShortagesOf returns what the volume of a run lacks for the Requirements of its workload, whatever latencies the user asks for
// besides. It returns nil if the run does not show the volume's capacity.
func ShortagesOf(run *results.Run) (short []Shortage) {
	if !showsCapacity(run) {
		return nil
	}
	isObjective := func(t profiles.Threshold) bool {
		return t.Custom && (t.Metric.Is(metrics.Histogram) || evaluate.CheckOf(string(t.Metric)).Kind == evaluate.Restart)
	}
	required := sizingOfRun(run, run.Workload, slices.DeleteFunc(slices.Clone(run.Thresholds), isObjective)).requirements().Amounts()
	isExact := func(rate metrics.Metric) bool { return !evaluate.SustainedCapacityOf(run, rate).AtLeast }
	speed := evaluate.SpeedOf(run)
	if speed.IOPS < required.IOPS && isExact(metrics.WriteIOPS) {
		short = append(short, Shortage{IOPS, required.IOPS, speed.IOPS})
	}
	if speed.Throughput < required.Throughput && isExact(metrics.WriteThroughput) {
		short = append(short, Shortage{Throughput, required.Throughput, speed.Throughput})
	}
	if required.FsyncLatency > 0 && speed.Fsync > required.FsyncLatency {
		short = append(short, Shortage{FsyncLatency, required.FsyncLatency, speed.Fsync})
	}
	return short
}
