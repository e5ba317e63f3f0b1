// Package sim has volumes and machines that exist in virtual time alone, drawn at random by
// seed, with what is true of them. Tests hold verdicts against that truth.
//
// All times are seconds since the run began. What a volume takes for something depends on when it
// is asked, and on nothing that was asked before but for the requests that are under way and the
// bytes in its cache. So its truth can be found without the run: by asking at every moment.
package sim

import (
	"fmt"
	"math"
	"strings"
)

// Law is how long commits of a file system's journal take: a write and a flush each.
type Law struct {
	Kind   string  // one of Laws
	Median float64 // seconds
	// Spread is the standard deviation of the logarithm (lognormal), the share of slow commits
	// (bimodal), or the exponent of the tail (pareto).
	Spread float64
	Times  float64 // how many times the median slow commits take (bimodal)
}

// Laws are the kinds of a Law.
var Laws = []string{"lognormal", "bimodal", "pareto"}

// longestByChance is the most that a commit takes by its law alone. So a limit on the longest
// operation is broken by what lasts, and not by a single number of the seed.
const longestByChance = 0.5

func (l Law) draw(seed uint64, t float64) float64 {
	times, u := 1.0, chance(seed, ofService, t)
	switch l.Kind {
	case "lognormal": // Box and Muller, 1958
		times = math.Exp(l.Spread * math.Sqrt(-2*math.Log(1-u)) * math.Cos(2*math.Pi*chance(seed, ofService+1, t)))
	case "bimodal":
		times = 0.9 + 0.2*chance(seed, ofService+1, t)
		if u < l.Spread {
			times *= l.Times
		}
	case "pareto": // half of them take longer than the median
		times = math.Pow(2*(1-u), -1/l.Spread)
	}
	return min(l.Median*times, max(longestByChance, l.Median))
}

// Volume is what a volume does at each moment. The zero value of each trouble is none.
type Volume struct {
	Seed   uint64
	Commit Law

	Slow   Spells  // in which the volume is slow:
	More   float64 // each commit that begins there takes so many seconds longer,
	Times  float64 // and what is under way gets on so many times slower (1 for no slower)
	Stalls Spells  // in which the volume answers nothing

	CreditEnds float64 // from when on commits take LaterTimes as long; 0 for never
	LaterTimes float64
	Touched    float64 // until when commits take FirstTimes as long, since their blocks were never touched; 0 for never
	FirstTimes float64

	IOPS      float64 // reads and writes a second; 0 for no limit
	Bandwidth float64 // bytes a second that it takes for good
	Cache     float64 // bytes that it takes at once before that
	Read      float64 // seconds of a read that is not in the page cache
	// Above says that what holds requests up lies above the device, whose own figures show nothing.
	Above bool
}

// commit is how long a commit with so many writes takes that begins at a moment, stalls included.
func (v *Volume) commit(t, writes float64) float64 {
	took := v.Commit.draw(v.Seed, t)
	if v.Slow.in(t) {
		took += v.More
	}
	took = v.Slow.stretched(t, took, v.Times)
	if v.CreditEnds > 0 && t >= v.CreditEnds {
		took *= v.LaterTimes
	}
	if t < v.Touched {
		took *= v.FirstTimes
	}
	if v.IOPS > 0 {
		took = max(took, writes/v.IOPS)
	}
	return v.stalled(t, took)
}

// stalled adds the stalls that something meets that takes so long by itself.
func (v *Volume) stalled(t, took float64) float64 {
	return v.Stalls.stretched(t, took, math.Inf(1))
}

// stretched is how long something takes that begins at t, takes so long by itself, and gets on so many
// times slower in spells.
func (s Spells) stretched(t, took, times float64) float64 {
	now := t
	for {
		begin, end := s.Next(now)
		if begin >= now+took {
			return now + took - t
		}
		took -= max(0, begin-now)
		now = max(now, begin)
		if within := (end - now) / times; took >= within {
			took, now = took-within, end
			continue
		}
		return now + took*times - t
	}
}

// Settled is the volume once every block was touched. It is what a limit is about.
func (v Volume) Settled() *Volume {
	v.Touched = 0
	return &v
}

// String tells all of the volume in a line.
func (v *Volume) String() string {
	var told []string
	tell := func(is bool, format string, args ...any) {
		if is {
			told = append(told, fmt.Sprintf(format, args...))
		}
	}
	tell(true, "commits %s, median %s, spread %.2g", v.Commit.Kind, short(v.Commit.Median), v.Commit.Spread)
	tell(v.Commit.Kind == "bimodal", "slow ones %.0f times", v.Commit.Times)
	tell(v.More > 0, "%s longer for %v", short(v.More), v.Slow)
	tell(v.Times > 1, "%.1f times slower for %v", v.Times, v.Slow)
	tell(v.Stalls.Every > 0, "stalls of %v", v.Stalls)
	tell(v.CreditEnds > 0, "%.1f times slower from %s on", v.LaterTimes, short(v.CreditEnds))
	tell(v.Touched > 0, "%.1f times slower until %s, by first touch", v.FirstTimes, short(v.Touched))
	tell(v.IOPS > 0, "%.0f IOPS", v.IOPS)
	tell(true, "%.0f MB/s", v.Bandwidth/1e6)
	tell(v.Cache > 0, "after %.0f MB", v.Cache/1e6)
	tell(true, "reads %s", short(v.Read))
	tell(v.Above, "held up above the device")
	return strings.Join(told, ", ")
}

func (s Spells) String() string {
	where := ""
	if s.Scattered {
		where = ", scattered"
	}
	return fmt.Sprintf("%s every %s from %s%s", short(s.Lasts), short(s.Every), short(s.First), where)
}

// short is a time for a line.
func short(seconds float64) string {
	switch {
	case math.Abs(seconds) >= 1:
		return fmt.Sprintf("%.3g s", seconds)
	case seconds == 0:
		return "0 s"
	}
	return fmt.Sprintf("%.3g ms", 1e3*seconds)
}
