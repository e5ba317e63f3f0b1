package sim

import "math"

// chance is a number from 0 to 1 that a seed has at a moment, for one purpose. So a volume and a
// machine are functions of time: whoever asks again, or in another order, gets the same answer.
func chance(seed, purpose uint64, at float64) float64 {
	x := seed ^ purpose*0x9e3779b97f4a7c15 ^ math.Float64bits(at)*0xd6e8feb86659fd93
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9 // splitmix64's last steps (Steele, Lea and Flood, 2014)
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return float64((x^x>>31)>>11) / (1 << 53)
}

// The purposes of chances. Each has room for a few numbers above it.
const (
	ofSpells uint64 = 10 * (1 + iota)
	ofService
	ofCPU
)

// Spells are times of trouble that come again and again.
type Spells struct {
	Every float64 // seconds from one to the next; 0 for no spells
	Lasts float64 // seconds of each, less than Every
	First float64 // when the first period begins, in seconds; 0 or less
	// Scattered spells lie anywhere in their periods, the others at their beginnings.
	Scattered bool
	Seed      uint64
}

// Next is the spell that a moment lies in, or the first one after it; without spells they never come.
func (s Spells) Next(t float64) (begin, end float64) {
	if s.Every == 0 {
		return math.Inf(1), math.Inf(1)
	}
	for n := math.Floor((t - s.First) / s.Every); ; n++ {
		begin = s.First + n*s.Every
		if s.Scattered {
			begin += chance(s.Seed, ofSpells, n) * (s.Every - s.Lasts)
		}
		if end = begin + s.Lasts; end > t {
			return begin, end
		}
	}
}

// in says whether a moment lies in a spell.
func (s Spells) in(t float64) bool {
	begin, _ := s.Next(t)
	return begin <= t
}
