package sim

import (
	"math"
	"math/rand/v2"
)

// Draw returns the random volume and machine of a seed, for a run of about duration seconds. Most
// volumes are typical, some have one fault, and a few have several.
func Draw(seed uint64, duration float64) (*Volume, *Machine) {
	g := generator{rand.New(rand.NewPCG(seed, 1))}
	v := g.volume(duration)
	return v, g.machine(v)
}

// generator draws the parameters of random volumes and machines.
type generator struct{ *rand.Rand }

// withProbability returns true with probability p.
func (g generator) withProbability(p float64) bool { return g.Float64() < p }

func (g generator) uniform(low, high float64) float64 { return low + g.Float64()*(high-low) }

// logUniform draws a number whose logarithm is uniform.
func (g generator) logUniform(low, high float64) float64 {
	return math.Exp(g.uniform(math.Log(low), math.Log(high)))
}

// periods draws a period between minEvery and maxEvery seconds, and a duty cycle between low and
// high.
func (g generator) periods(minEvery, maxEvery, low, high float64) Periods {
	s := Periods{Every: g.logUniform(minEvery, maxEvery), Jittered: g.withProbability(0.5), Seed: g.Uint64()}
	s.Duration = s.Every * g.logUniform(low, high)
	s.First = -g.uniform(0, s.Every)
	return s
}

// volume draws a volume and its faults for a run of about duration seconds.
func (g generator) volume(duration float64) *Volume {
	v := &Volume{
		Seed: g.Uint64(), Commit: g.latencyModel(), SlowFactor: 1, Bandwidth: g.logUniform(1e8, 2e9), Read: g.logUniform(1e-4, 5e-3), AboveDevice: g.withProbability(0.2),
	}
	if g.withProbability(0.25) {
		v.Slow = g.periods(0.1, 120, 0.01, 0.5)
		if g.withProbability(0.5) {
			v.SlowExtra = g.logUniform(1e-3, 0.3)
		} else {
			v.SlowFactor = g.logUniform(2, 50)
		}
	}
	if g.withProbability(0.15) {
		v.Stalls = g.periods(0.5, 120, 0.01, 0.3)
		v.Stalls.Duration = min(v.Stalls.Duration, maxStall)
	}
	if g.withProbability(0.1) {
		v.CreditEnds, v.CreditFactor = g.uniform(0, 1.5*duration), g.logUniform(2, 30)
	}
	if g.withProbability(0.1) {
		v.FirstTouchEnds, v.FirstTouchFactor = g.logUniform(0.1, duration/4), g.logUniform(3, 50)
	}
	if g.withProbability(0.3) {
		v.IOPS = g.logUniform(200, 20_000)
	}
	if g.withProbability(0.2) {
		v.Bandwidth = g.logUniform(2e6, 1e8)
	}
	if g.withProbability(0.2) {
		v.Cache = g.logUniform(10e6, 1e9)
	}
	if g.withProbability(0.1) {
		v.Read = g.logUniform(5e-3, 0.3)
	}
	return v
}

// maxStall caps a drawn stall, in seconds, so that a round does not time out.
const maxStall = 5

// latencyModel draws the distribution of commit latency.
func (g generator) latencyModel() LatencyModel {
	l := LatencyModel{Kind: modelKinds[g.IntN(len(modelKinds))], Median: g.logUniform(2e-4, 6e-3)}
	if g.withProbability(0.1) {
		l.Median = g.logUniform(6e-3, 0.5)
	}
	switch l.Kind {
	case "lognormal":
		l.Spread = g.uniform(0.1, 0.8)
	case "bimodal":
		l.Spread, l.SlowFactor = g.logUniform(1e-3, 0.1), g.logUniform(3, 100)
	case "pareto":
		l.Spread = g.uniform(1.5, 4)
	}
	return l
}

// machine draws a machine. A third are idle. In about a third of the rest, contention coincides
// with the volume's faults, as with a backup or an overloaded host.
func (g generator) machine(v *Volume) *Machine {
	m := &Machine{Seed: g.Uint64(), Exposed: Exposed{Pressure: g.withProbability(0.8), JitterMonitor: g.withProbability(0.85), Device: g.withProbability(0.85)}}
	switch x := g.Float64(); {
	case x < 0.35:
		return m
	case x < 0.7:
		m.Burners = g.logUniform(0.5, 8)
	case x < 0.9:
		m.Steal, m.StealBurst = g.uniform(0.05, 0.8), g.logUniform(2e-3, 5e-2)
		m.HiddenSteal = m.Exposed.JitterMonitor && g.withProbability(0.3) // otherwise it would be undetectable
	default:
		m.Quota = g.uniform(0.1, 0.8)
	}
	switch faultPeriods := v.faultPeriods(); {
	case g.withProbability(1.0 / 3):
	case g.withProbability(0.5) && faultPeriods.Every > 0:
		m.Busy = faultPeriods
	default:
		m.Busy = g.periods(0.1, 60, 0.1, 0.7)
	}
	return m
}

// faultPeriods returns the slow periods or stalls of the volume, or the zero value.
func (v *Volume) faultPeriods() Periods {
	if v.Slow.Every > 0 {
		return v.Slow
	}
	return v.Stalls
}
