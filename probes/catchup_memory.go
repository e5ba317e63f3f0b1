package probes

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"storebench/results/measure"
)

// measurements are the largest of what was seen in the catch-up, how it came about, and
// what memory was for. There are none without a catch-up.
func (w *serverWatch) measurements(began time.Time, took time.Duration, around measure.Context) []measure.Measurement {
	var all []measure.Measurement
	for i, s := range w.servers {
		during := slices.DeleteFunc(slices.Clone(s.looks), func(l glance) bool {
			return l.at.Before(began) || l.at.After(began.Add(took+watchInterval))
		})
		most := func(metric string, value func(glance) int64) measure.Measurement {
			m := single(metric, measure.Bytes, began, took, around, float64(largest(during, value)))
			m.Rounds[0].Series = series(s.looks, began, value)
			return m
		}
		if began.IsZero() || largest(during, glance.resident) == 0 {
			continue
		}
		peak := most("peak", glance.resident)
		peak.Labels = map[string]string{"server": serverNames[i]}
		if len(s.profiles) == 0 {
			peak.Warnings = append(peak.Warnings, fmt.Sprintf("what this memory is for is not known: the server gave no heap profile (%v)", s.unprofile))
		}
		all = append(append(all, peak), s.composition(i, peak.Rounds[0])...)
		if i == witness {
			all = append(all, most("route_pending", func(l glance) int64 { return l.pending }))
		}
	}
	return all
}

func (l glance) resident() int64 { return l.memory.Resident }

func largest(looks []glance, value func(glance) int64) (most int64) {
	for _, l := range looks {
		most = max(most, value(l))
	}
	return most
}

// maxMoments is how many values a series keeps, so that the document of a run stays small.
const maxMoments = 60

// moments are the looks at even intervals: the one with the largest value of those that
// fall together, and the one before where there was none.
func moments(looks []glance, value func(glance) int64) (all []glance, interval time.Duration) {
	begin := looks[0].at
	span := looks[len(looks)-1].at.Sub(begin) + watchInterval
	all = make([]glance, min(maxMoments, span/watchInterval))
	interval = span / time.Duration(len(all))
	for _, l := range looks {
		at := &all[min(len(all)-1, int(l.at.Sub(begin)/interval))]
		if at.at.IsZero() || value(l) > value(*at) {
			*at = l
		}
	}
	for i := range all {
		if all[i].at.IsZero() {
			all[i] = all[i-1] // the first has the first look
		}
	}
	return all, interval
}

// series are the values of the looks, of which those before the catch-up say what it began
// with.
func series(looks []glance, began time.Time, value func(glance) int64) *measure.Series {
	all, interval := moments(looks, value)
	s := &measure.Series{Interval: interval.Seconds(), Before: max(0, began.Sub(looks[0].at).Seconds())}
	for _, l := range all {
		s.Values = append(s.Values, float64(value(l)))
	}
	return s
}

// leastSeries is the share of the peak that a part has at some time, or how it came about is
// not kept.
const leastSeries = 0.05

// composition is what the peak of a server was for, and each larger part over time.
func (s watched) composition(server int, peak measure.Round) []measure.Measurement {
	if len(s.profiles) == 0 {
		return nil
	}
	near := slices.MaxFunc(s.profiles, func(a, b profiled) int { return cmp.Compare(a.memory.Resident, b.memory.Resident) })
	over := s.partsOver()
	var all []measure.Measurement
	for _, part := range near.parts(int64(*peak.Value)) {
		value := float64(part.bytes)
		m := measure.Measurement{
			Metric: "peak_part", Unit: measure.Bytes, Kind: measure.Part, What: part.what, Change: part.change,
			Labels: map[string]string{"server": serverNames[server], measure.PartLabel: part.name},
			Rounds: []measure.Round{{Start: peak.Start, Elapsed: peak.Elapsed, Value: &value}},
		}
		if values := over[part.name]; len(values) > 0 && slices.Max(values) >= leastSeries**peak.Value {
			m.Rounds[0].Series = &measure.Series{Interval: peak.Series.Interval, Before: peak.Series.Before, Values: values}
		}
		all = append(all, m)
	}
	return all
}

// partsOver are the parts of the server's memory at the moments of its series, by their
// names: those of the last profile by then, or of the first.
func (s watched) partsOver() map[string][]float64 {
	all, _ := moments(s.looks, glance.resident)
	over := map[string][]float64{}
	for i, l := range all {
		if l.resident() == 0 {
			continue // it was away
		}
		last := s.profiles[0]
		for _, p := range s.profiles {
			if !p.at.After(l.at) {
				last = p
			}
		}
		for _, part := range last.parts(l.resident()) {
			if over[part.name] == nil {
				over[part.name] = make([]float64, len(all))
			}
			over[part.name][i] = float64(max(0, part.bytes))
		}
	}
	return over
}

// memoryPart is what a part of a server's memory is for.
type memoryPart struct {
	name, what, change string
	bytes              int64
}

// garbageChange is what makes memory smaller that no factor of a profile has.
const garbageChange = "GOMEMLIMIT under the limit of the pod, or a smaller GOGC"

// outside are the parts of resident memory that are in no heap profile, by their names in
// heap.Resident.
var outside = map[string]memoryPart{
	"since":     {name: "uncollected", what: "In the heap since the last garbage collection, garbage included", change: garbageChange},
	"fragments": {name: "fragments", what: "Gaps between the objects of the heap"},
	"freed":     {name: "freed", what: "Freed, and not yet given back to the system", change: garbageChange},
	"stacks":    {name: "stacks", what: "Stacks of goroutines"},
	"runtime":   {name: "runtime", what: "The garbage collector's and the allocator's own"},
	"rest":      {name: "changed", what: "What changed between two looks, and is known to neither"},
	"outside":   {name: "outside", what: "Not in the heap profile", change: garbageChange},
}

// parts are the factors of the profile, and what is not in it, the largest first. Together
// they are the resident memory that the server had at about that time.
func (s profiled) parts(resident int64) []memoryPart {
	var all []memoryPart
	for _, f := range s.profile.Factors {
		all = append(all, memoryPart{f.Name, f.Title, f.Change, f.Bytes})
	}
	if s.profile.Rest > 0 {
		all = append(all, memoryPart{"unknown", "In the heap profile, and known to no rule", "", s.profile.Rest})
	}
	for _, p := range s.profile.Resident(resident, s.stats)[1:] { // the first is the profile
		part := outside[p.Name]
		part.bytes = p.Bytes
		if p.Name == "rest" {
			part.bytes -= s.memory.Files
			all = append(all, memoryPart{"program", "The program itself: its code and constants", "", s.memory.Files})
		}
		all = append(all, part)
	}
	slices.SortStableFunc(all, func(a, b memoryPart) int { return cmp.Compare(b.bytes, a.bytes) })
	return all
}
