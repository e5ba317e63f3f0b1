package compare_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"storebench/results"
	"storebench/results/compare"
	"storebench/results/corpus"
)

// TestCompareRecordedPairs holds recorded runs of one volume against each other: at most one pair in twenty may show a
// regression, which the rules were fitted to. Against a volume whose flushes take 15 or 300 ms each healthy one must.
func TestCompareRecordedPairs(t *testing.T) {
	dir := filepath.Join("..", "testdata", "corpus")
	entries, err := corpus.Read(dir)
	if err != nil {
		t.Fatal(err)
	}
	runs := map[string][]*results.Run{} // by volume and profile
	for _, e := range entries {
		known := strings.HasPrefix(e.Volume, "healthy ") || e.Volume == "flush 15 ms" || e.Volume == "flush 300 ms"
		if !known || strings.HasPrefix(e.Profile, "cluster") { // of too few rounds: docs/accuracy.md has them
			continue
		}
		run, err := e.Run(dir)
		if err != nil {
			t.Fatal(err)
		}
		runs[e.Volume+", "+e.Profile] = append(runs[e.Volume+", "+e.Profile], run)
	}
	same, slower := map[results.Status]int{}, map[results.Status]int{}
	for name, side := range runs {
		if !strings.HasPrefix(name, "healthy ") || len(side) < 2 {
			continue
		}
		_, profile, _ := strings.Cut(name, ", ")
		for i, base := range side {
			others := slices.Concat(side[i+1:], side[:i])
			worse := slices.Concat(runs["flush 15 ms, "+profile], runs["flush 300 ms, "+profile])
			others, worse = others[:min(1, len(others))], worse[i%len(worse):][:1]
			for _, run := range others {
				same[compared(t, base, run)]++
			}
			for _, run := range worse {
				slower[compared(t, base, run)]++
			}
		}
	}
	t.Logf("the same volume: %v; a slower one: %v", same, slower)
	if pairs := same[results.Pass] + same[results.Inconclusive] + same[results.Fail]; pairs < 8 || 20*same[results.Fail] > pairs {
		t.Errorf("%d of %d pairs of runs on one volume show a regression", same[results.Fail], pairs)
	}
	if slower[results.Fail] == 0 || slower[results.Pass]+slower[results.Inconclusive] > 0 {
		t.Errorf("a slower volume is not found: %v", slower)
	}
}

func compared(t *testing.T, base, run *results.Run) results.Status {
	t.Helper()
	c, err := compare.Runs(results.Tool{}, []*results.Run{base}, []*results.Run{run}, new(.2))
	if err != nil {
		t.Fatal(err)
	}
	return c.Status()
}
