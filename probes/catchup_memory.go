package probes

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"storebench/internal/metrics"
	"storebench/internal/units"
	"storebench/results/measure"
)

// addMeasurements adds each server's peak memory during the catch-up r, with its time series and breakdown.
func (mon *memoryMonitor) addMeasurements(r *measure.Round) {
	end := r.Start.Add(units.FromSeconds(r.Elapsed) + monitorInterval)
	for i, s := range mon.servers {
		window := slices.DeleteFunc(slices.Clone(s.samples), func(sample memorySample) bool {
			return sample.at.Before(r.Start) || sample.at.After(end)
		})
		peakOf := func(metric metrics.Metric, value func(memorySample) int64) measure.Measurement {
			m := measure.Value(metric, float64(maxOf(window, value)))
			m.Series = newSeries(s.samples, r.Start, value)
			return m
		}
		resident := maxOf(window, memorySample.resident)
		if resident == 0 {
			continue
		}
		peak := peakOf(metrics.CatchupMemory, memorySample.resident).Of(serverNames[i])
		if peak.Parts = s.peakParts(resident); peak.Parts == nil {
			r.Warnings = append(r.Warnings, fmt.Sprintf("no memory breakdown of %s: it returned no heap profile (%v)",
				serverNames[i], s.profileErr))
		}
		if r.Add(peak); i == witness {
			r.Add(peakOf(metrics.CatchupRoutePending, func(sample memorySample) int64 { return sample.pending }))
		}
	}
}

func (sample memorySample) resident() int64 { return sample.memory.Resident }

// maxOf returns the largest value of any sample.
func maxOf(samples []memorySample, value func(memorySample) int64) (peak int64) {
	for _, sample := range samples {
		peak = max(peak, value(sample))
	}
	return peak
}

// maxSeriesLen is the most points in a time series, which keeps the result file small.
const maxSeriesLen = 60

// downsample reduces samples to equal intervals, keeping the maximum of each. An empty interval
// repeats the previous one.
func downsample(samples []memorySample, value func(memorySample) int64) (all []memorySample, interval time.Duration) {
	begin := samples[0].at
	span := samples[len(samples)-1].at.Sub(begin) + monitorInterval
	all = make([]memorySample, min(maxSeriesLen, span/monitorInterval))
	interval = span / time.Duration(len(all))
	for _, sample := range samples {
		bucket := &all[min(len(all)-1, int(sample.at.Sub(begin)/interval))]
		if bucket.at.IsZero() || value(sample) > value(*bucket) {
			*bucket = sample
		}
	}
	for i := range all {
		if all[i].at.IsZero() {
			all[i] = all[i-1] // interval 0 always holds the first sample
		}
	}
	return all, interval
}

// newSeries returns the time series of value. It includes the samples before start as a baseline.
func newSeries(samples []memorySample, start time.Time, value func(memorySample) int64) *measure.Series {
	all, interval := downsample(samples, value)
	s := &measure.Series{Interval: interval.Seconds(), Before: max(0, start.Sub(samples[0].at).Seconds())}
	for _, sample := range all {
		s.Values = append(s.Values, float64(value(sample)))
	}
	return s
}

// minSeriesFraction is the fraction of the peak that a part must reach to get a time series.
const minSeriesFraction = 0.05

// peakParts breaks a server's peak memory down by the heap profile nearest to the peak.
func (s memoryHistory) peakParts(peak int64) (all []measure.Part) {
	if len(s.profiles) == 0 {
		return nil
	}
	nearest := slices.MaxFunc(s.profiles, func(a, b heapSample) int {
		return cmp.Compare(a.memory.Resident, b.memory.Resident)
	})
	byPart := s.partSeries()
	for _, part := range nearest.parts(peak) {
		p := measure.Part{Name: part.name, Description: part.description, Fix: part.advice, Bytes: float64(part.bytes)}
		if values := byPart[part.name]; len(values) > 0 && slices.Max(values) >= minSeriesFraction*float64(peak) {
			p.Values = values
		}
		all = append(all, p)
	}
	return all
}

// partSeries returns a time series for each part, by name. Each point uses the latest profile taken
// by then, or else the first.
func (s memoryHistory) partSeries() map[string][]float64 {
	all, _ := downsample(s.samples, memorySample.resident)
	byPart := map[string][]float64{}
	for i, sample := range all {
		if sample.resident() == 0 {
			continue // the server was down
		}
		last := s.profiles[0]
		for _, p := range s.profiles {
			if !p.at.After(sample.at) {
				last = p
			}
		}
		for _, part := range last.parts(sample.resident()) {
			if byPart[part.name] == nil {
				byPart[part.name] = make([]float64, len(all))
			}
			byPart[part.name][i] = float64(max(0, part.bytes))
		}
	}
	return byPart
}

// memoryPart is one component of a server's resident memory.
type memoryPart struct {
	name, description, advice string
	bytes                     int64
}

// gcAdvice applies to memory that a heap profile does not attribute.
const gcAdvice = "set GOMEMLIMIT below the pod's memory limit, or lower GOGC"

// nonHeapParts describes resident memory outside the heap profile, keyed by the names that
// heap.Profile.Resident uses.
var nonHeapParts = map[string]memoryPart{
	"since":     {name: "uncollected", description: "Garbage and new objects since the last GC", advice: gcAdvice},
	"fragments": {name: "fragments", description: "Heap fragmentation"},
	"freed":     {name: "freed", description: "Freed, but not yet returned to the OS", advice: gcAdvice},
	"stacks":    {name: "stacks", description: "Goroutine stacks"},
	"runtime":   {name: "runtime", description: "GC and allocator metadata"},
	"rest":      {name: "changed", description: "Difference between the peak and the profile"},
	"outside":   {name: "outside", description: "Not in the heap profile", advice: gcAdvice},
}

// parts splits resident into the profile's factors and the memory outside it, largest first.
func (s heapSample) parts(resident int64) []memoryPart {
	var all []memoryPart
	for _, f := range s.profile.Factors {
		all = append(all, memoryPart{f.Name, f.Title, f.Advice, f.Bytes})
	}
	if s.profile.UnknownBytes > 0 {
		all = append(all, memoryPart{"unknown", "Unclassified heap allocations", "", s.profile.UnknownBytes})
	}
	for _, p := range s.profile.Resident(resident, s.stats)[1:] { // the first entry is the profile itself
		part := nonHeapParts[p.Name]
		part.bytes = p.Bytes
		if p.Name == "rest" {
			part.bytes -= s.memory.Files
			all = append(all, memoryPart{"program", "Binary code and constants", "", s.memory.Files})
		}
		all = append(all, part)
	}
	slices.SortStableFunc(all, func(a, b memoryPart) int { return cmp.Compare(b.bytes, a.bytes) })
	return all
}
