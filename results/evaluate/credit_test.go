package evaluate

import (
	"math"
	"os"
	"testing"

	"storebench/results"
)

// TestRecordedCredits: two half hours on a simulated disk (credit 41000 then iops 100), of
// which the step fsync is left. The disk itself counted when its credit was spent.
func TestRecordedCredits(t *testing.T) {
	const credit = 41000
	for name, spent := range map[string]float64{"credit-1349s": 1349, "credit-1057s": 1057} {
		file, err := os.Open("testdata/" + name + ".json.zst")
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		run, err := results.Read(file.Name(), file)
		if err != nil {
			t.Fatal(err)
		}
		found := cliffOf(run)
		if found == nil || found.Spent == nil {
			t.Errorf("%s: found %+v", name, found)
			continue
		}
		if math.Abs(found.At-spent) > 0.05*spent || math.Abs(float64(found.Spent.Operations)-credit) > 0.1*credit {
			t.Errorf("%s: found after %.0f s and %d operations", name, found.At, found.Spent.Operations)
		}
	}
}
