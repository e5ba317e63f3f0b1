package probes

// This file scales a catch-up down to the machine.

import (
	"cmp"
	"fmt"
	"math"
	"strings"
	"time"

	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// The most load for each CPU. Unlike the load of a RealCluster, it may keep the CPUs busy, because the memory of
// a catch-up depends on it.
const (
	catchupStreamsPerCPU   = 32
	catchupConsumersPerCPU = 100
	catchupMessagesPerCPU  = 25_000 // publishes per second
	// maxCatchupCPUs limits the streams, which must all be created within requestTimeout.
	maxCatchupCPUs = 8
)

// The cost model of a round: each server needs the size of the streams plus fitServerMemory, and it
// takes fitOverhead plus that size at fitSpeed bytes/s.
const (
	fitServerMemory = 300 << 20
	fitSpeed        = 10 << 20
	fitOverhead     = 25 * time.Second
	fitMinStored    = 16 << 20
)

// fullLoad returns the catch-up without any reduction.
func (p *Catchup) fullLoad() workload.Workload { return p.Workload.CatchupLoad(p.DefaultStored) }

// load returns the part of fullLoad that is within MaxStored, and within the caps for p.CPUs. The groups keep
// their proportions of the size and of the rate.
func (p *Catchup) load() workload.Workload {
	w := p.fullLoad()
	cpus := cmp.Or(p.CPUs, assumedCPUs)
	capPerGroup := func(total int, perCPU float64) int {
		maxTotal := int(math.Ceil(perCPU * cpus))
		if total <= maxTotal {
			return math.MaxInt
		}
		return max(1, maxTotal/len(w.Streams))
	}
	limitGroups(w, capPerGroup(w.StreamCount(), catchupStreamsPerCPU), capPerGroup(w.ConsumerCount(), catchupConsumersPerCPU))

	fullRate := w.Rate()
	fullStored := w.Stored()
	maxRate := catchupMessagesPerCPU * cpus
	for i := range w.Streams {
		g := &w.Streams[i]
		g.ReadWholeStreams()
		if fullRate > maxRate {
			g.Rate *= maxRate / fullRate
		}
		if p.MaxStored > 0 && fullStored > p.MaxStored {
			part := float64(g.Stored) / float64(fullStored)
			g.Stored = units.Size(part * float64(p.MaxStored))
		}
		// Even the streams of a drained queue get a message, without which there would be no catch-up.
		g.Stored = max(g.Stored, units.Size(int64(g.Count)*g.RecordSize()))
	}
	if fullRate == 0 { // the acks must be measured also if all streams are idle
		w.Streams[0].Rate = 1
	}
	return w
}

// EstimatedTime returns about how long a round takes on two CPUs.
func (p *Catchup) EstimatedTime() time.Duration {
	return fitOverhead + units.FromSeconds(float64(p.load().Stored()/fitSpeed))
}

// Fit implements Fitter. It shrinks the streams until the round is within limits. If even the smallest streams
// need too much space or memory, it also lowers their number and their load.
func (p *Catchup) Fit(limits Limits) string {
	p.CPUs = min(max(limits.CPUs, assumedCPUs), maxCatchupCPUs)
	limitedBy := measure.ResourceCPUs
	if p.CPUs == maxCatchupCPUs {
		limitedBy = measure.ResourceSetupTime
	}
	var needs string
	if p.shortage(limits) != "" {
		needs = p.describeNeeds(limits)
	}

	const (
		step    = 0.9
		minCPUs = 0.01
		mib     = 1 << 20
	)
	stored := p.load().Stored()
	for shortage := p.shortage(limits); shortage != ""; shortage = p.shortage(limits) {
		if stored > fitMinStored {
			wholeMiB := units.Size(step*float64(stored)) / mib * mib
			stored = max(fitMinStored, wholeMiB)
			p.MaxStored = stored
		} else if shortage != measure.ResourceDuration && p.CPUs > minCPUs {
			p.CPUs *= step
		} else {
			break
		}
		limitedBy = shortage
	}

	reduction := p.describeReduction()
	if reduction == "" {
		return ""
	}
	p.LimitedBy = limitedBy
	return fmt.Sprintf("%s, limited by %s%s", reduction, limitedBy.Title(), needs)
}

// shortage returns the first resource of which a round needs more than limits allow, or "".
func (p *Catchup) shortage(limits Limits) measure.Resource {
	info := p.Info()
	lacksMemory := limits.Memory > 0 && info.TotalMemory(limits.ServersInMemory) > limits.Memory
	lacksTmpfs := limits.PeerSpace > 0 && info.PeerFootprint.Bytes > limits.PeerSpace
	switch {
	case info.Footprint.Bytes > limits.Volume:
		return measure.ResourceSpace
	case lacksMemory, lacksTmpfs:
		return measure.ResourceMemory
	case p.EstimatedTime() > limits.Time:
		return measure.ResourceDuration
	}
	return ""
}

// describeReduction says how much of the catch-up runs, or returns "" if all of it does.
func (p *Catchup) describeReduction() string {
	reductions := p.load().Reductions(p.fullLoad())
	if reductions == nil {
		return ""
	}
	return "reduced to " + strings.Join(reductions, ", ")
}

// describeNeeds returns a clause with every resource that a round needs, because raising one limit may only reveal
// the next.
func (p *Catchup) describeNeeds(limits Limits) string {
	info := p.Info()
	return fmt.Sprintf("; at full size, this step needs about %s of memory, %s of free space and %s",
		units.Size(info.TotalMemory(limits.ServersInMemory)).Human(), units.Size(info.Footprint.Bytes).Human(),
		units.FormatEstimate(p.EstimatedTime().Seconds()))
}
