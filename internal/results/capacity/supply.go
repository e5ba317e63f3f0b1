package capacity

import (
	"time"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/results/volumetype"
)

// Supply is what a volume offers. It comes from a type and a size, from amounts, or from a run.
type Supply struct {
	// Limits is nil if the IOPS and the throughput are unknown.
	Limits *volumetype.Limits
	// Size is in bytes, and FsyncLatency in seconds. Each is 0 if it is unknown.
	Size, FsyncLatency float64
	// minFsyncLatency is a lower bound on an unknown FsyncLatency, or 0.
	minFsyncLatency float64
	// longQueue reports that the device does not limit its queue of writeback; see workload.WritebackBurst.
	longQueue bool
	// writebackAge is that of the machine on which the volume was measured, or 0.
	writebackAge time.Duration
	// sharedBy is as in sizing. Limits are then the part of one volume.
	sharedBy float64
	// tested is the load whose demand was measured on the volume, or nil.
	tested *testedLoad
	// proven is a load that has passed, such as the one that the trials of a plan recommend, or nil.
	proven *provenLoad
}

// testedLoad is the demand of a load that has run, by the formula and as measured.
type testedLoad struct {
	modeled  workload.Demand
	measured evaluate.MeasuredDemand
}

// testedLoadOf returns the load of a run, or nil if the run has not measured its demand.
func testedLoadOf(run *results.Run) *testedLoad {
	measured := evaluate.DemandOf(run)
	if measured == nil {
		return nil
	}
	return &testedLoad{newServerSizing(run.Workload).demand, *measured}
}

// raise raises a demand by the factor by which the measured one exceeds the formula's.
func (t testedLoad) raise(d *workload.Demand) {
	raised := func(own, modeled, measured float64) float64 {
		if modeled == 0 {
			return max(own, measured)
		}
		return max(own, own/modeled*measured)
	}
	d.WriteIOPS = raised(d.WriteIOPS, t.modeled.WriteIOPS, t.measured.WriteIOPS)
	d.ReadIOPS = raised(d.ReadIOPS, t.modeled.ReadIOPS, t.measured.ReadIOPS)
	d.WriteThroughput = raised(d.WriteThroughput, t.modeled.WriteThroughput, t.measured.WriteThroughput)
	d.ReadThroughput = raised(d.ReadThroughput, t.modeled.ReadThroughput, t.measured.ReadThroughput)
}

// provenLoad is a workload that has run on a volume, and passed.
type provenLoad struct {
	rate     float64 // msg/s of the whole cluster
	required Amounts
	// isHighest reports that the trials found the volume too slow for more.
	isHighest bool
}

// covers reports whether a load with some msg/s is known to pass too. Its rate alone does not show that, because a
// larger store misses the page cache more often.
func (p provenLoad) covers(rate float64, required Amounts) bool {
	needsLowerLatency := inverse(required.FsyncLatency) > inverse(p.required.FsyncLatency)
	needsHigherRates := required.IOPS > p.required.IOPS || required.Throughput > p.required.Throughput
	return rate <= p.rate && !needsHigherRates && !needsLowerLatency
}

// SupplyOf returns a volume that has exactly some amounts, and no burst credit.
func SupplyOf(a Amounts) Supply {
	iops := volumetype.Rate{Sustained: a.IOPS}
	limits := volumetype.Limits{Reads: iops, Writes: iops, Throughput: volumetype.Rate{Sustained: a.Throughput}}
	return Supply{Limits: &limits, Size: a.Size, FsyncLatency: a.FsyncLatency}
}

// supplyOfType returns a volume of a type with the given limits and bytes.
func supplyOfType(t volumetype.Type, limits volumetype.Limits, size int64) Supply {
	return Supply{
		Limits: &limits, Size: float64(size), FsyncLatency: t.FsyncLatency.Seconds(), minFsyncLatency: t.MinFsyncLatency(),
	}
}

func (v Supply) amounts() Amounts {
	a := Amounts{Size: v.Size, FsyncLatency: v.FsyncLatency}
	if v.Limits != nil {
		a.IOPS = v.Limits.Writes.Sustained
		a.Throughput = v.Limits.Throughput.Sustained
	}
	return a
}

// measuredVolume is what a run has measured of the quantities in Requirements.
type measuredVolume struct {
	iops evaluate.Capacity
	// throughput is the lower of the write and the read throughput, because Requirements has one figure for both.
	throughput evaluate.Capacity
	// fsyncSeconds is the median, or 0 if it was not measured.
	fsyncSeconds float64
	// sharedBy is as in sizing.
	sharedBy float64
	// lowestThroughput is the lower of the low ends of the reads and the writes.
	lowestThroughput float64
	// hasSettled reports that every rate has a low end; see measure.SustainedRate.
	hasSettled bool
}

// measuredVolumeOf returns the volume of a run. ok is false if the run does not show its capacity.
func measuredVolumeOf(run *results.Run) (_ measuredVolume, ok bool) {
	v := measuredVolume{
		iops:       evaluate.SustainedCapacityOf(run, metrics.WriteIOPS),
		throughput: evaluate.SustainedCapacityOf(run, metrics.WriteThroughput),
	}
	reads := evaluate.SustainedCapacityOf(run, metrics.ReadThroughput)
	v.sharedBy = evaluate.WholeBackendFactor(run, reads)
	v.lowestThroughput = min(v.throughput.Low, reads.Low)
	v.hasSettled = min(v.iops.Low, v.lowestThroughput) > 0
	if reads.Value > 0 && reads.Value < v.throughput.Value {
		v.throughput = reads
	}
	if median := run.Rounds.Readings(metrics.Fsync).Percentiles().P50; median != nil {
		v.fsyncSeconds = *median
	}
	// What was measured before or during a hang is not the volume's capacity, and no load is safe from wrong data.
	trustworthy := !run.HasIncident(results.Stalled, results.Corruption)
	return v, trustworthy && v.iops.Value > 0 && v.throughput.Value > 0 && reads.Value > 0
}

// worstVolumeOf is like measuredVolumeOf, but with the lowest rates in the worst cases of what the run does not show.
func worstVolumeOf(run *results.Run) (worst measuredVolume, ok bool) {
	worst, ok = measuredVolumeOf(run)
	for _, assumed := range evaluate.WorstCases(run) {
		v, _ := measuredVolumeOf(assumed) // an assumption does not change whether it was measured
		worst = worst.orLower(v)
	}
	return worst, ok
}

// orLower returns v with each rate of other that is lower.
func (v measuredVolume) orLower(other measuredVolume) measuredVolume {
	if other.iops.Value < v.iops.Value {
		v.iops = other.iops
	}
	if other.throughput.Value < v.throughput.Value {
		v.throughput = other.throughput
		v.sharedBy = other.sharedBy
	}
	return v
}

// inSlowestWindows returns v with the rates that a longer saturation could confirm at most. That narrows the allowance
// for saved credit, but erases no slow window.
func (v measuredVolume) inSlowestWindows() measuredVolume {
	const shortestSaturation = 3 // seconds
	allowance := measure.WithoutSavedCredit(1, shortestSaturation)
	v.iops.Value = min(v.iops.Value, v.iops.Low/allowance)
	v.throughput.Value = min(v.throughput.Value, v.lowestThroughput/allowance)
	return v
}

// supplyFor returns what the volume offers to the workload of a run. The space depends on that workload if the volume
// already holds a part of its store.
func (v measuredVolume) supplyFor(run *results.Run) Supply {
	supply := SupplyOf(Amounts{IOPS: v.iops.Value, Throughput: v.throughput.Value, FsyncLatency: v.fsyncSeconds})
	supply.longQueue = !run.Volume.LimitsWriteback()
	supply.writebackAge = run.Host.WritebackAge()
	if run.VolumeSize() != 0 {
		_, available := evaluate.Space(run)
		supply.Size = volumeOffering(available)
	}
	return supply
}
