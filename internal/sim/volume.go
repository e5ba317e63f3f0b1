// Package sim simulates volumes and machines in virtual time, drawn at random from a seed, and
// computes their ground truth. Tests compare verdicts with it.
//
// All times are seconds since the start of the run. A volume's latency depends only on the time,
// the requests in flight and the bytes in its cache, so the truth can be computed without a run by
// sampling every instant.
package sim

import (
	"fmt"
	"math"
	"strings"
)

// LatencyModel is the distribution of the latency of a journal commit: a write and a flush.
type LatencyModel struct {
	Kind   string  // one of modelKinds
	Median float64 // seconds
	// Spread is the standard deviation of the logarithm (lognormal), the share of slow commits
	// (bimodal), or the exponent of the tail (pareto).
	Spread     float64
	SlowFactor float64 // latency of slow commits over the median (bimodal)
}

var modelKinds = []string{"lognormal", "bimodal", "pareto"}

// maxRandomLatency caps the distribution, in seconds, so that only a lasting fault and not a single
// draw violates a max threshold.
const maxRandomLatency = 0.5

// draw returns the latency in seconds of a commit that starts at t.
func (l LatencyModel) draw(seed uint64, t float64) float64 {
	factor, u := 1.0, hashUniform(seed, purposeLatency, t)
	switch l.Kind {
	case "lognormal": // Box and Muller, 1958
		factor = math.Exp(l.Spread * math.Sqrt(-2*math.Log(1-u)) * math.Cos(2*math.Pi*hashUniform(seed, purposeLatency+1, t)))
	case "bimodal":
		factor = 0.9 + 0.2*hashUniform(seed, purposeLatency+1, t)
		if u < l.Spread {
			factor *= l.SlowFactor
		}
	case "pareto": // scaled to the median
		factor = math.Pow(2*(1-u), -1/l.Spread)
	}
	return min(l.Median*factor, max(maxRandomLatency, l.Median))
}

// Volume models latency as a function of time. The zero value of each fault disables it.
type Volume struct {
	Seed   uint64
	Commit LatencyModel

	Slow       Periods // when the volume is slow
	SlowExtra  float64 // seconds added to each commit that starts in a slow period
	SlowFactor float64 // factor by which work slows in a slow period; 1 for none
	Stalls     Periods // when the volume does not respond

	CreditEnds       float64 // when the burst credit ends; 0 for never
	CreditFactor     float64 // latency factor after that
	FirstTouchEnds   float64 // until when blocks are written for the first time; 0 for never
	FirstTouchFactor float64 // latency factor until then

	IOPS      float64 // 0 for no limit
	Bandwidth float64 // sustained bytes/s
	Cache     float64 // bytes absorbed before the bandwidth applies
	Read      float64 // latency of an uncached read
	// AboveDevice reports that the delays arise above the device, and so are not in its statistics.
	AboveDevice bool
}

// commit returns the latency of a commit that starts at t, including stalls.
func (v *Volume) commit(t, writes float64) float64 {
	took := v.Commit.draw(v.Seed, t)
	if v.Slow.contains(t) {
		took += v.SlowExtra
	}
	took = v.Slow.withSlowdown(t, took, v.SlowFactor)
	if v.CreditEnds > 0 && t >= v.CreditEnds {
		took *= v.CreditFactor
	}
	if t < v.FirstTouchEnds {
		took *= v.FirstTouchFactor
	}
	if v.IOPS > 0 {
		took = max(took, writes/v.IOPS)
	}
	return v.withStalls(t, took)
}

// withStalls returns the duration of work that starts at t and takes took seconds without stalls.
func (v *Volume) withStalls(t, took float64) float64 {
	return v.Stalls.withSlowdown(t, took, math.Inf(1))
}

// withSlowdown returns the duration of work that starts at t, takes took seconds outside the periods,
// and is slower by factor within them.
func (s Periods) withSlowdown(t, took, factor float64) float64 {
	now := t
	for {
		begin, end := s.Next(now)
		if begin >= now+took {
			return now + took - t
		}
		took -= max(0, begin-now)
		now = max(now, begin)
		if within := (end - now) / factor; took >= within {
			took, now = took-within, end
			continue
		}
		return now + took*factor - t
	}
}

// WarmedUp returns a copy of the volume without the first-touch penalty. Thresholds apply to that
// state.
func (v Volume) WarmedUp() *Volume {
	v.FirstTouchEnds = 0
	return &v
}

// String describes the volume on one line.
func (v *Volume) String() string {
	var parts []string
	add := func(applies bool, format string, args ...any) {
		if applies {
			parts = append(parts, fmt.Sprintf(format, args...))
		}
	}
	add(true, "commits %s, median %s, spread %.2g", v.Commit.Kind, formatSeconds(v.Commit.Median), v.Commit.Spread)
	add(v.Commit.Kind == "slow commits %.0fx", "slow ones %.0f times", v.Commit.SlowFactor)
	add(v.SlowExtra > 0, "%s longer for %v", formatSeconds(v.SlowExtra), v.Slow)
	add(v.SlowFactor > 1, "%.1fx slower for %v", v.SlowFactor, v.Slow)
	add(v.Stalls.Every > 0, "stalls of %v", v.Stalls)
	add(v.CreditEnds > 0, "%.1fx slower after %s", v.CreditFactor, formatSeconds(v.CreditEnds))
	add(v.FirstTouchEnds > 0, "%.1fx slower until %s (first touch)", v.FirstTouchFactor, formatSeconds(v.FirstTouchEnds))
	add(v.IOPS > 0, "%.0f IOPS", v.IOPS)
	add(true, "%.0f MB/s", v.Bandwidth/1e6)
	add(v.Cache > 0, "after %.0f MB", v.Cache/1e6)
	add(true, "reads %s", formatSeconds(v.Read))
	add(v.AboveDevice, "delayed above the device")
	return strings.Join(parts, ", ")
}

func (s Periods) String() string {
	where := ""
	if s.Jittered {
		where = ", jittered"
	}
	return fmt.Sprintf("%s every %s from %s%s", formatSeconds(s.Duration), formatSeconds(s.Every), formatSeconds(s.First), where)
}

func formatSeconds(seconds float64) string {
	switch {
	case math.Abs(seconds) >= 1:
		return fmt.Sprintf("%.3g s", seconds)
	case seconds == 0:
		return "0 s"
	}
	return fmt.Sprintf("%.3g ms", 1e3*seconds)
}
