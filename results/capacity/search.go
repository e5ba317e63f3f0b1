package capacity

import (
	"math"
	"slices"
)

// Trial is a load that a volume was tried with.
type Trial struct {
	Load      float64
	Sustained bool
	// Refused says that the load could not be tried, so that trying another one near it
	// tells nothing more.
	Refused bool
}

// Edge is where a volume stops to carry a load: above the largest that it carried, and not
// above the smallest behind it that it did not.
type Edge struct {
	Sustained float64 // 0 where it carried none
	Failed    float64 // infinite where it carried the largest that was tried
}

// EdgeOf finds the edge in some trials. A load that was not carried below one that was is
// noise: a stall that came from elsewhere. One that could not be tried is an edge where none
// was tried in vain.
func EdgeOf(trials []Trial) Edge {
	e, refused := Edge{Failed: math.Inf(1)}, math.Inf(1)
	for _, t := range trials {
		if t.Sustained {
			e.Sustained = max(e.Sustained, t.Load)
		}
	}
	for _, t := range trials {
		switch {
		case t.Sustained || t.Load <= e.Sustained:
		case t.Refused:
			refused = min(refused, t.Load)
		default:
			e.Failed = min(e.Failed, t.Load)
		}
	}
	if math.IsInf(e.Failed, 1) {
		e.Failed = refused
	}
	return e
}

// tolerance is how many times the largest load that is carried the smallest that is not may be
// for the edge to be found.
const tolerance = 1.1

// maxReduction is how many times smaller than the first load that matters one is that is not worth a trial.
const maxReduction = 16

// NextLoad is what to try after some trials: twice as much until a load is not carried, half
// as much until one is, then the middle between the two by powers. No load above most
// matters. more is false once the edge is found.
func NextLoad(trials []Trial, most float64) (load float64, more bool) {
	e, below := EdgeOf(trials), math.Ceil(most/tolerance)
	switch {
	case e.Sustained >= most:
		return 0, false
	case most < e.Failed && (e.Sustained == 0 || math.IsInf(e.Failed, 1)):
		return most, true
	case math.IsInf(e.Failed, 1):
		return 2 * e.Sustained, true
	case e.Failed == most && e.Sustained < below && below < most: // another step came so far, so the edge is likely near
		return below, true
	case e.Sustained == 0:
		load = rounded(e.Failed / 2)
		known := slices.ContainsFunc(trials, func(t Trial) bool { return t.Load == load })
		return load, !known && load < e.Failed && load >= max(1, min(trials[0].Load, most)/maxReduction)
	}
	load = rounded(math.Sqrt(e.Sustained * e.Failed))
	if e.Failed > tolerance*e.Sustained && e.Sustained < load && load < e.Failed {
		return load, true
	}
	return confirmation(trials, e)
}

// confirmation tries a load beside the one that ended the search, where no other one says the same:
// all that was tried below it was carried, so that it may be noise.
func confirmation(trials []Trial, e Edge) (load float64, more bool) {
	broken := 0
	for _, t := range trials {
		if !t.Sustained && t.Load > e.Sustained {
			broken++
			if t.Refused {
				return 0, false
			}
		}
	}
	return max(e.Failed+1, rounded(tolerance*e.Failed)), broken == 1
}

// rounded is the nearest whole number with three figures.
func rounded(x float64) float64 {
	unit := 1.0
	if x >= 1000 {
		unit = math.Pow10(int(math.Log10(x)) - 2)
	}
	return math.Round(x/unit) * unit
}
