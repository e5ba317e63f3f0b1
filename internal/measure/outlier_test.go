package measure

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// TestOutliersByChance draws classes of equal volumes: the test must name one in about
// as many of them as it says.
func TestOutliersByChance(t *testing.T) {
	const classes, level = 1000, 0.05
	for _, n := range []int{5, 6, 8, 12, 20, 60} {
		random := rand.New(rand.NewPCG(1, uint64(n)))
		named := 0
		for range classes {
			if len(Outliers(normal(random, n), level)) > 0 {
				named++
			}
		}
		share := float64(named) / classes
		t.Logf("%d values: an outlier in %.1f %% of the classes", n, 100*share)
		if share > 2*level {
			t.Errorf("%d values: an outlier in %.1f %% of the classes, where %.0f %% are meant", n, 100*share, 100*level)
		}
	}
}

// TestOutliersFound: one bad volume among twenty, and two that hide each other.
func TestOutliersFound(t *testing.T) {
	random := rand.New(rand.NewPCG(2, 3))
	for _, bad := range [][]int{{7}, {3, 11}} {
		found := 0
		for range 200 {
			values := normal(random, 20)
			for _, i := range bad {
				values[i] += 8
			}
			got := Outliers(values, 0.05)
			slices.Sort(got)
			if slices.Equal(got, bad) {
				found++
			}
		}
		if found < 180 {
			t.Errorf("%v: found in %d of 200 classes", bad, found)
		}
	}
	if got := Outliers([]float64{1, 1, 1, 1, 1, 1}, 0.05); len(got) > 0 {
		t.Errorf("of equal values %v are outliers", got)
	}
	if got := Outliers([]float64{1, 1, 1, 100}, 0.05); len(got) > 0 {
		t.Errorf("of 4 values %v are outliers", got)
	}
}

func normal(random *rand.Rand, n int) []float64 {
	values := make([]float64, n)
	for i := range values {
		values[i] = random.NormFloat64()
	}
	return values
}
