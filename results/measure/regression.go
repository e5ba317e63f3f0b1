package measure

import (
	"math"

	"gonum.org/v1/gonum/stat"
)

// Line is the straight line that lies nearest to some points whose scatter is in proportion
// to their y, by weighted least squares.
type Line struct {
	start, slope float64
	points       float64
	weight       float64 // of all points together
	middle       float64 // of the points' x
	spread       float64 // the sum of the squares of their distances from it
	scatter      float64 // how far the points lie from the line, as a share of their y (standard deviation)
}

// FitLine finds the line. The points need at least two different x, and y above 0.
func FitLine(x, y []float64) Line {
	l := Line{points: float64(len(x)), scatter: math.Inf(1)}
	weights := weightsOf(x, y)
	l.start, l.slope = stat.LinearRegression(x, y, weights, false)
	l.middle = stat.Mean(x, weights)
	squares := 0.0
	for i, w := range weights {
		off := y[i] - l.start - l.slope*x[i]
		l.weight += w
		l.spread += w * (x[i] - l.middle) * (x[i] - l.middle)
		squares += w * off * off
	}
	if l.points > 2 { // two points say nothing of the scatter
		l.scatter = math.Sqrt(squares / (l.points - 2))
	}
	return l
}

// weightsOf are the points' weights: one over the square of the mean y at the same x.
func weightsOf(x, y []float64) []float64 {
	at := map[float64][]float64{}
	for i := range x {
		at[x[i]] = append(at[x[i]], y[i])
	}
	weights := make([]float64, len(x))
	for i := range x {
		weights[i] = math.Pow(stat.Mean(at[x[i]], nil), -2)
	}
	return weights
}

// At returns the line's y at x, and between what one more point would lie there: the
// prediction interval of Draper and Smith (Applied Regression Analysis, 1998, chapters 3
// and 9). It is infinite where the line has but two points.
func (l Line) At(x float64, sure Confidence) (y float64, next Interval) {
	y = l.start + l.slope*x
	if l.points <= 2 {
		return y, unbounded
	}
	half := studentT(l.points-2, sure) * l.scatter * math.Sqrt(y*y+1/l.weight+(x-l.middle)*(x-l.middle)/l.spread)
	return y, Interval{y - half, y + half}
}
