package measure

import (
	"math"
	"math/rand/v2"
	"testing"
)

// Points on a line are fitted exactly. With 10% noise, the prediction interval has its nominal
// coverage, even far outside the points.
func TestLine(t *testing.T) {
	x := []float64{1, 1, 1, 2, 2, 2, 4, 4, 4}
	line := func(x float64) float64 { return 3 + 2*x }
	along := func(noise func() float64) (y []float64) {
		for _, each := range x {
			y = append(y, line(each)*(1+noise()/10))
		}
		return y
	}
	if y, next := FitLine(x, along(func() float64 { return 0 })).At(40, Final); math.Abs(y-83) > 1e-9 || next.High-next.Low > 1e-6 {
		t.Errorf("At(40) = %v, %v, want exactly 83", y, next)
	}
	const runs = 5000
	random, within := rand.New(rand.NewPCG(1, 2)), 0
	for range runs {
		_, next := FitLine(x, along(random.NormFloat64)).At(40, Final)
		if y := line(40) * (1 + random.NormFloat64()/10); next.Low <= y && y <= next.High {
			within++
		}
	}
	if share := float64(within) / runs; math.Abs(share-.95) > .02 {
		t.Errorf("coverage = %.3f, want 0.95", share)
	}
	if _, next := FitLine([]float64{1, 2}, []float64{5, 6}).At(3, Final); !math.IsInf(next.High, 1) {
		t.Errorf("interval from two points is %v, want unbounded", next)
	}
}
