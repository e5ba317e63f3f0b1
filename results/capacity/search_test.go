package capacity_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"storebench/results/capacity"
)

// TestSearchFindsTheEdge: on volumes that carry any load up to an edge, the search ends within
// 10 % below it after few trials, wherever it begins.
func TestSearchFindsTheEdge(t *testing.T) {
	for _, asked := range []float64{1, 4, 200, 1000, 2000} {
		for edge := max(3, asked/10); edge < 1e6; edge *= 1.37 {
			e, tried := searched(asked, math.Inf(1), func(load float64) bool { return load <= edge })
			if e.Sustained > edge || e.Sustained < math.Floor(edge/1.1) || e.Failed <= edge {
				t.Errorf("from %v: the edge is %v, found %+v", asked, edge, e)
			}
			if most := 6 + math.Abs(math.Log2(edge/asked)); float64(tried) > most {
				t.Errorf("from %v to %v: %d trials, at most %.0f wanted", asked, edge, tried, most)
			}
		}
	}
}

// searched runs a search on a made volume.
func searched(asked, most float64, sustains func(load float64) bool) (e capacity.Edge, tried int) {
	trials := []capacity.Trial{{Load: asked, Sustained: sustains(asked)}}
	for load, more := capacity.NextLoad(trials, most); more && len(trials) < 100; load, more = capacity.NextLoad(trials, most) {
		trials = append(trials, capacity.Trial{Load: load, Sustained: sustains(load)})
	}
	return capacity.EdgeOf(trials), len(trials)
}

func TestSearchEnds(t *testing.T) {
	for _, test := range []struct {
		name     string
		most     float64
		sustains func(load float64) bool
		want     capacity.Edge
	}{
		{"nothing is carried", math.Inf(1), func(float64) bool { return false }, capacity.Edge{0, 63}},
		{"another step carries no more", 5000, func(float64) bool { return true }, capacity.Edge{5000, math.Inf(1)}},
		{"another step carries less than asked", 500, func(load float64) bool { return load < 600 }, capacity.Edge{500, 1000}},
		{"another step carries more", 5000, func(load float64) bool { return load < 1500 }, capacity.Edge{1460, 1600}},
		{"a stall from elsewhere", math.Inf(1), once(2000, func(load float64) bool { return load <= 10_000 }), capacity.Edge{9570, 10_400}},
	} {
		if e, _ := searched(1000, test.most, test.sustains); e != test.want {
			t.Errorf("%s: %+v, want %+v", test.name, e, test.want)
		}
	}
}

// once is a volume that does not carry one load although it carries larger ones.
func once(odd float64, sustains func(float64) bool) func(float64) bool {
	return func(load float64) bool { return load != odd && sustains(load) }
}

// TestSearchThroughNoise: near its edge a volume carries a load or does not by chance, as
// undecided points do. What is found lies there.
func TestSearchThroughNoise(t *testing.T) {
	const edge, width = 6400.0, 1.2
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		e, _ := searched(1000, math.Inf(1), func(load float64) bool {
			return load < edge/width || load < edge*width && random.IntN(2) == 0
		})
		if e.Sustained < edge/width/1.1 || e.Sustained > edge*width {
			t.Fatalf("found %+v, the edge is %v give or take %v times", e, edge, width)
		}
	}
}

// TestSearchStopsAtWhatCannotBeTried: a probe takes at most 64 streams.
func TestSearchStopsAtWhatCannotBeTried(t *testing.T) {
	trials := []capacity.Trial{{Load: 4, Sustained: true}}
	for load, more := capacity.NextLoad(trials, math.Inf(1)); more; load, more = capacity.NextLoad(trials, math.Inf(1)) {
		trials = append(trials, capacity.Trial{Load: load, Sustained: load <= 64, Refused: load > 64})
	}
	if e := capacity.EdgeOf(trials); e.Sustained != 64 {
		t.Errorf("%+v after %v", e, trials)
	}
}
