package sim

import (
	"math"
	"math/rand/v2"
)

// Draw is the law of volumes and machines: one of each for a seed, for a run that lasts about so
// many seconds. Most volumes are such as people have, some are sick in one way, a few in several.
func Draw(seed uint64, lasts float64) (*Volume, *Machine) {
	d := dice{rand.New(rand.NewPCG(seed, 1))}
	v := d.volume(lasts)
	return v, d.machine(v)
}

type dice struct{ *rand.Rand }

// is says yes with a probability.
func (d dice) is(p float64) bool { return d.Float64() < p }

func (d dice) between(low, high float64) float64 { return low + d.Float64()*(high-low) }

// scale is a number between two, as often in one octave as in any other.
func (d dice) scale(low, high float64) float64 {
	return math.Exp(d.between(math.Log(low), math.Log(high)))
}

// spells last a share of the time between two that lies between low and high.
func (d dice) spells(least, most, low, high float64) Spells {
	s := Spells{Every: d.scale(least, most), Scattered: d.is(0.5), Seed: d.Uint64()}
	s.Lasts = s.Every * d.scale(low, high)
	s.First = -d.between(0, s.Every)
	return s
}

func (d dice) volume(lasts float64) *Volume {
	v := &Volume{
		Seed: d.Uint64(), Commit: d.law(), Times: 1, Bandwidth: d.scale(1e8, 2e9), Read: d.scale(1e-4, 5e-3), Above: d.is(0.2),
	}
	if d.is(0.25) {
		v.Slow = d.spells(0.1, 120, 0.01, 0.5)
		if d.is(0.5) {
			v.More = d.scale(1e-3, 0.3)
		} else {
			v.Times = d.scale(2, 50)
		}
	}
	if d.is(0.15) {
		v.Stalls = d.spells(0.5, 120, 0.01, 0.3)
		v.Stalls.Lasts = min(v.Stalls.Lasts, longestStall)
	}
	if d.is(0.1) {
		v.CreditEnds, v.LaterTimes = d.between(0, 1.5*lasts), d.scale(2, 30)
	}
	if d.is(0.1) {
		v.Touched, v.FirstTimes = d.scale(0.1, lasts/4), d.scale(3, 50)
	}
	if d.is(0.3) {
		v.IOPS = d.scale(200, 20_000)
	}
	if d.is(0.2) {
		v.Bandwidth = d.scale(2e6, 1e8)
	}
	if d.is(0.2) {
		v.Cache = d.scale(10e6, 1e9)
	}
	if d.is(0.1) {
		v.Read = d.scale(5e-3, 0.3)
	}
	return v
}

// longestStall is as long as an operation may take that a round still waits for, in seconds.
const longestStall = 5

func (d dice) law() Law {
	l := Law{Kind: Laws[d.IntN(len(Laws))], Median: d.scale(2e-4, 6e-3)}
	if d.is(0.1) {
		l.Median = d.scale(6e-3, 0.5)
	}
	switch l.Kind {
	case "lognormal":
		l.Spread = d.between(0.1, 0.8)
	case "bimodal":
		l.Spread, l.Times = d.scale(1e-3, 0.1), d.scale(3, 100)
	case "pareto":
		l.Spread = d.between(1.5, 4)
	}
	return l
}

// machine is an idle one in a third of the cases. In another third of the others it is busy just
// while the volume is in trouble, as with a backup or a host that serves both late.
func (d dice) machine(v *Volume) *Machine {
	m := &Machine{Seed: d.Uint64(), Shown: Shown{Pressure: d.is(0.8), Sentinel: d.is(0.85), Device: d.is(0.85)}}
	switch x := d.Float64(); {
	case x < 0.35:
		return m
	case x < 0.7:
		m.Burners = d.scale(0.5, 8)
	case x < 0.9:
		m.Steal, m.Turn = d.between(0.05, 0.8), d.scale(2e-3, 5e-2)
		m.Hidden = m.Shown.Sentinel && d.is(0.3) // else nobody could know of it
	default:
		m.Quota = d.between(0.1, 0.8)
	}
	switch trouble := v.trouble(); {
	case d.is(1.0 / 3):
	case d.is(0.5) && trouble.Every > 0:
		m.Busy = trouble
	default:
		m.Busy = d.spells(0.1, 60, 0.1, 0.7)
	}
	return m
}

// trouble is when the volume has it; the zero value for at no special time.
func (v *Volume) trouble() Spells {
	if v.Slow.Every > 0 {
		return v.Slow
	}
	return v.Stalls
}

// Kinds are what a machine shows and does, and what a volume has, each in a few words, for tables.
func Kinds(v *Volume, m *Machine) []string {
	kinds := []string{"machine " + m.kind(v)}
	for _, part := range m.Shown.missing() {
		kinds = append(kinds, "machine without "+part)
	}
	for _, trouble := range []struct {
		has  bool
		name string
	}{
		{v.Slow.Every > 0, "slow spells"}, {v.Stalls.Every > 0, "stalls"}, {v.CreditEnds > 0, "credit that ends"},
		{v.Touched > 0, "slow first touch"}, {v.IOPS > 0, "an IOPS limit"}, {v.Cache > 0, "a write cache"},
	} {
		if trouble.has {
			kinds = append(kinds, "volume with "+trouble.name)
		}
	}
	return kinds
}

func (m *Machine) kind(v *Volume) string {
	switch {
	case m.Burners+m.Steal+m.Quota == 0:
		return "idle"
	case m.Busy.Every == 0:
		return "busy all of the time"
	case m.Busy == v.trouble():
		return "busy in step with the volume's trouble"
	}
	return "busy at times"
}
