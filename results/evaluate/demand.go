package evaluate

import (
	"cmp"
	"slices"

	"storebench/internal/metrics"
	"storebench/profiles/workload"
	"storebench/results"
	"storebench/results/measure"
)

// Demand is the I/O that a workload needs on a volume, as a run of it measured. Rates are per second
// and sizes in bytes.
type Demand struct {
	WriteIOPS float64 `json:"write_iops"`
	// ReadIOPS counts a read of workload.RequestSize as one operation.
	ReadIOPS        float64 `json:"read_iops"`
	WriteThroughput float64 `json:"write_throughput"`
	ReadThroughput  float64 `json:"read_throughput"`
	Fsyncs          float64 `json:"fsyncs"`
	// RandomReads is the part of ReadThroughput that gets and KV puts cause.
	RandomReads float64 `json:"random_read_throughput,omitempty"`
	// Source is the metric that WriteIOPS is: metrics.DemandDeviceIOPS or metrics.DemandProcessIOPS.
	Source metrics.Metric `json:"source"`
	// Fraction is the share of the workload that ran, from which the rates were scaled up. If it is
	// below 1, LimitedBy names the resource of the machine that was too small.
	Fraction  float64          `json:"fraction"`
	LimitedBy measure.Resource `json:"limited_by,omitempty"`
}

// saturatedShare is the share of a volume's write IOPS from which its counters show what it delivered
// rather than what the workload needs: consumers then coalesce their state writes.
const saturatedShare = 0.75

// saturatedShareWithStalls replaces saturatedShare if block writes stalled. A throttled device has idle moments even
// while writes wait for seconds, so half of its IOPS counts as saturated, as for an I/O limit in package cause.
const saturatedShareWithStalls = 0.5

// DemandOf returns what the recorded workload needs on a server, or nil if no step measured that.
func DemandOf(rec *results.Recording) *Demand {
	median := func(m metrics.Metric) float64 { return rec.Rounds.Readings(m).Median() }
	step := rec.StepOf(metrics.DemandProcessIOPS)
	d := &Demand{
		WriteIOPS: median(metrics.DemandDeviceIOPS), Source: metrics.DemandDeviceIOPS,
		WriteThroughput: median(metrics.DemandWriteThroughput), ReadThroughput: median(metrics.DemandReadThroughput),
		Fsyncs: median(metrics.DemandFsyncs), Fraction: cmp.Or(step.Fraction, 1), LimitedBy: step.LimitedBy,
	}
	d.RandomReads = median(metrics.DemandRandomReads)
	d.ReadIOPS = d.ReadThroughput / workload.RequestSize

	requested := median(metrics.DemandProcessIOPS)
	coalesced := saturates(rec, d.WriteIOPS+d.ReadIOPS) || fellBehind(rec)
	if d.WriteIOPS == 0 || coalesced && requested > d.WriteIOPS {
		d.WriteIOPS, d.Source = requested, metrics.DemandProcessIOPS
	}
	if d.WriteIOPS <= 0 { // every workload writes, so nothing was counted
		return nil
	}
	return d
}

// saturates reports whether the IOPS that the device completed under the workload were all that it could deliver.
func saturates(rec *results.Recording, iops float64) bool {
	stalled := func(r measure.Reading) bool { return r.Latency != nil && r.Latency.Max() >= measure.StallSeconds }
	share := saturatedShare
	if slices.ContainsFunc(rec.Rounds.Readings(metrics.BlockWrite), stalled) {
		share = saturatedShareWithStalls
	}
	delivered := CapacityOf(rec, metrics.WriteIOPS).Value
	return delivered > 0 && iops >= share*delivered
}

// fellBehind reports whether the workload ended with a backlog as long as a stall, whatever its cause.
func fellBehind(rec *results.Recording) bool {
	backlogs := rec.Rounds.Readings(metrics.Backlog).Values()
	return slices.ContainsFunc(backlogs, func(seconds float64) bool { return seconds >= measure.StallSeconds })
}

// Capacity is a rate that the volume delivers.
type Capacity struct {
	Metric metrics.Metric `json:"metric"`
	// Value is that of the median round. It is 0 if no round measured it.
	Value float64 `json:"value"`
	// AtLeast reports that Value is a lower bound, because the load generator or its CPUs limited it.
	AtLeast bool `json:"at_least,omitempty"`
	// DroppedFrom is the median round if the last two were far below it. Value is then the higher of those.
	DroppedFrom float64 `json:"dropped_from,omitempty"`
	// Readings are those that Value comes from.
	Readings measure.Readings `json:"-"`
}

// CapacityOf returns the capacity that the rounds of a metric show.
func CapacityOf(rec *results.Recording, metric metrics.Metric) Capacity {
	readings := rec.Rounds.Readings(metric).Where(func(r measure.Reading) bool { return r.Value != nil })
	return capacityOf(rec, metric, readings, func(r measure.Reading) float64 { return *r.Value })
}

// capacityOf is CapacityOf for any rate of some readings. A round that fell into an I/O stall shows the stall and
// not the capacity, so it is left out. If all planned rounds did, the volume has no other state, and the best counts.
func capacityOf(
	rec *results.Recording, metric metrics.Metric, all measure.Readings, rate func(measure.Reading) float64,
) Capacity {
	c, stalls := Capacity{Metric: metric}, rec.Rounds.Readings(metrics.IOStall).Stalls()
	c.Readings = all.Where(func(r measure.Reading) bool { return !slices.ContainsFunc(stalls, r.Overlaps) })
	if len(c.Readings) == 0 {
		if len(all) < max(1, rec.StepOf(metric).Rounds) {
			return c
		}
		best := slices.MaxFunc(all, func(a, b measure.Reading) int { return cmp.Compare(rate(a), rate(b)) })
		c.Readings = measure.Readings{best}
	}
	var rates []float64
	for _, r := range c.Readings {
		rates = append(rates, rate(r))
	}
	c.Value = measure.Median(rates)
	if last := slices.Max(rates[max(0, len(rates)-2):]); last < c.Value/minSlowdown {
		c.Value, c.DroppedFrom = last, c.Value
	}
	for i, r := range c.Readings { // a faster round does not affect the value
		limited := r.AtLeast || r.System.CPULimited()
		c.AtLeast = c.AtLeast || limited && rates[i] <= c.Value
	}
	return c
}

// Use is a demand and the capacity that serves it, both in the unit of the latter.
type Use struct {
	Demand   float64  `json:"demand"`
	Capacity Capacity `json:"capacity"`
}

// Share returns the demand over the capacity.
func (u Use) Share() float64 { return u.Demand / u.Capacity.Value }

// TotalShare returns the sum of the shares. A volume is taken to serve reads and writes in turn, as one with a single
// limit for both does.
func TotalShare(uses []Use) (share float64) {
	for _, u := range uses {
		share += u.Share()
	}
	return share
}

// Uses returns the terms of a metrics.Share metric, or nil if a capacity was not measured.
func Uses(run *results.Run, d Demand, share metrics.Metric) (uses []Use) {
	rec := &run.Recording
	switch share {
	case metrics.IOPSShare:
		uses = []Use{{d.WriteIOPS + d.ReadIOPS, CapacityOf(rec, metrics.WriteIOPS)}}
	case metrics.ThroughputShare:
		uses = []Use{{d.WriteThroughput, CapacityOf(rec, metrics.WriteThroughput)}}
		if sequential := d.ReadThroughput - d.RandomReads; sequential > 0 {
			uses = append(uses, Use{sequential, CapacityOf(rec, metrics.ReadThroughput)})
		}
	case metrics.TotalThroughputShare:
		if reads := RandomReadsOf(run); reads != nil {
			uses = reads.uses()
		}
	}
	if slices.ContainsFunc(uses, func(u Use) bool { return len(u.Capacity.Readings) == 0 }) {
		return nil
	}
	return uses
}

// Space returns the bytes that the workload's store needs and that the volume has for it. required
// is 0 if the size of the store is unknown.
func Space(run *results.Run) (required, available float64) {
	required, available = run.Workload.Demand().Space, float64(run.Volume.AvailableBytes)
	if run.LiveData { // the volume already holds the store, or a part of it
		available += min(required*workload.StoreShare, float64(run.Volume.SizeBytes)-available)
	}
	return required, available
}
