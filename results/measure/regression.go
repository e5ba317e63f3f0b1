package measure

import "math"

// Line is a weighted least-squares fit to points whose error is proportional to y.
type Line struct {
	intercept, slope float64
	points           float64
	weight           float64 // sum of the weights
	meanX            float64 // weighted
	sumSquaresX      float64 // weighted squared distances from meanX
	relativeError    float64 // standard deviation of the residuals, as a share of y
}

// FitLine fits a line to points with at least two distinct x and positive y.
func FitLine(x, y []float64) Line {
	l := Line{points: float64(len(x)), relativeError: math.Inf(1)}
	weights := weightsOf(x, y)
	var sumX, sumY float64
	for i, w := range weights {
		l.weight += w
		sumX += w * x[i]
		sumY += w * y[i]
	}
	l.meanX = sumX / l.weight
	meanY := sumY / l.weight
	sumProducts := 0.0
	for i, w := range weights {
		l.sumSquaresX += w * (x[i] - l.meanX) * (x[i] - l.meanX)
		sumProducts += w * (x[i] - l.meanX) * (y[i] - meanY)
	}
	l.slope = sumProducts / l.sumSquaresX
	l.intercept = meanY - l.slope*l.meanX
	squares := 0.0
	for i, w := range weights {
		residual := y[i] - l.intercept - l.slope*x[i]
		squares += w * residual * residual
	}
	if l.points > 2 { // two points leave no residual
		l.relativeError = math.Sqrt(squares / (l.points - 2))
	}
	return l
}

// weightsOf returns each point's weight: the inverse square of the mean y at its x.
func weightsOf(x, y []float64) []float64 {
	at := map[float64][]float64{}
	for i := range x {
		at[x[i]] = append(at[x[i]], y[i])
	}
	weights := make([]float64, len(x))
	for i := range x {
		weights[i] = math.Pow(Mean(at[x[i]]), -2)
	}
	return weights
}

// At returns the fitted y at x and its prediction interval (Draper and Smith, Applied Regression
// Analysis, 1998, chapters 3 and 9), which is unbounded with only two points.
func (l Line) At(x float64, level Confidence) (y float64, prediction Interval) {
	y = l.intercept + l.slope*x
	if l.points <= 2 {
		return y, unbounded
	}
	half := studentT(l.points-2, level) * l.relativeError * math.Sqrt(y*y+1/l.weight+(x-l.meanX)*(x-l.meanX)/l.sumSquaresX)
	return y, Interval{y - half, y + half}
}
