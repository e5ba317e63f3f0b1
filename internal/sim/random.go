package sim

import "math"

// hashUniform returns a pseudo-random number in [0, 1) that depends only on its arguments. Volumes
// and machines are therefore functions of time, independent of the order of calls.
func hashUniform(seed, purpose uint64, at float64) float64 {
	x := seed ^ purpose*0x9e3779b97f4a7c15 ^ math.Float64bits(at)*0xd6e8feb86659fd93
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9 // splitmix64's last steps (Steele, Lea and Flood, 2014)
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return float64((x^x>>31)>>11) / (1 << 53)
}

// The purpose arguments of hashUniform, which select independent streams. Each reserves ten values.
const (
	purposePeriods uint64 = 10 * (1 + iota)
	purposeLatency
	purposeCPU
)

// Periods are recurring intervals, such as those of a fault.
type Periods struct {
	Every    float64 // seconds from one to the next; 0 for none
	Duration float64 // seconds, less than Every
	First    float64 // start of the first cycle, in seconds
	// Jittered places each period at random in its cycle instead of at the start.
	Jittered bool
	Seed     uint64
}

// Next returns the period that contains t, or else the first after it. Without periods it returns
// +Inf.
func (s Periods) Next(t float64) (begin, end float64) {
	if s.Every == 0 {
		return math.Inf(1), math.Inf(1)
	}
	for n := math.Floor((t - s.First) / s.Every); ; n++ {
		begin = s.First + n*s.Every
		if s.Jittered {
			begin += hashUniform(s.Seed, purposePeriods, n) * (s.Every - s.Duration)
		}
		if end = begin + s.Duration; end > t {
			return begin, end
		}
	}
}

// contains reports whether t is in a period.
func (s Periods) contains(t float64) bool {
	begin, _ := s.Next(t)
	return begin <= t
}
