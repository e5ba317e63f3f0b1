package evaluate

import (
	"strings"
	"testing"

	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
)

// madeOf is a value of each of some rounds, and what it was made of, by who had it.
func madeOf(who string, whole []float64, parts map[string][]float64) []measure.Measurement {
	all := []measure.Measurement{{Metric: "weight", Unit: measure.Bytes, Labels: map[string]string{"who": who}, Rounds: values(whole...)}}
	for name, of := range parts {
		all = append(all, measure.Measurement{
			Metric: "share", Unit: measure.Bytes, Kind: measure.Part, PartOf: "weight", Description: "what " + name + " is", Fix: "less " + name,
			Labels: map[string]string{"who": who, measure.PartLabel: name}, Rounds: values(of...),
		})
	}
	return all
}

// Parts belong to the measurement with the same labels, largest first.
func TestPartsOf(t *testing.T) {
	step := results.Step{Measurements: append(
		madeOf("a", []float64{10, 10}, map[string][]float64{"stones": {8, 8}, "feathers": {4}}),
		madeOf("b", []float64{99}, map[string][]float64{"lead": {99}})...)}
	parts := step.PartsOf(step.Measurements[0])
	if len(parts) != 2 || parts[0].Name != "stones" || parts[0].Share != .8 || parts[1].Value != 2 {
		t.Errorf("%+v, want 8 of stones and 2 of feathers", parts)
	}
	if parts := (results.Step{}).PartsOf(step.Measurements[0]); parts != nil {
		t.Errorf("%+v of a step without parts", parts)
	}
}

// Titles distinguish the measurements of one metric by their labels.
func TestTitlesHaveLabels(t *testing.T) {
	run := runOf(t, values(10), "disk.weight value < 20B")
	run.Profile.Thresholds[0].Title = "Weight"
	run.Steps[0].Measurements = append(madeOf("a", []float64{10}, nil), madeOf("b", []float64{10}, nil)...)
	if all := Run(run).Findings; len(all) != 2 || all[0].Title != "Weight (a)" || all[1].Title != "Weight (b)" {
		t.Errorf("%+v, want titles that name a and b", all)
	}
}

// A violated threshold names the largest part and its fix.
func TestLargestPartIsToBlame(t *testing.T) {
	for bound, want := range map[string]results.Status{"5B": results.Fail, "20B": results.Pass} {
		run := runOf(t, values(10), "disk.weight value < "+bound)
		run.Steps[0].Measurements = madeOf("a", []float64{10}, map[string][]float64{"stones": {8}, "feathers": {2}})
		f := Run(run).Findings[0]
		if f.Status != want {
			t.Fatalf("under %s: %v (%s), want %v", bound, f.Status, f.Reason(), want)
		}
		if want == results.Pass {
			if f.Cause != nil || f.Advice() != "" {
				t.Errorf("a limit that is met blames %+v", f.Cause)
			}
			continue
		}
		if f.Cause.Name != cause.Part || !strings.HasPrefix(f.Cause.Evidence[0], "stones has 80%") || f.Advice() != "less stones; less feathers" {
			t.Errorf("cause %+v, advice %q; want stones first", f.Cause, f.Advice())
		}
	}
}

// A busy volume does not explain a server's memory use.
func TestMemoryIsNotTheVolumes(t *testing.T) {
	run := runOf(t, values(10), "disk.weight value < 5B")
	weight := measure.Measurement{Metric: "weight", Unit: measure.Bytes, Kind: measure.Memory, Rounds: values(10)}
	weight.Rounds[0].Context = measure.Context{Device: &measure.Device{Name: "sda", Busy: 1, Writes: 100, WriteSeconds: 1}, Pressure: &measure.Pressure{IO: 1, IOFull: 1}}
	run.Steps[0].Measurements = []measure.Measurement{weight}
	if f := Run(run).Findings[0]; f.Status != results.Fail || !f.OfMemory || f.Cause.Name != cause.Unknown {
		t.Errorf("%s by %+v, of memory: %v", f.Status, f.Cause, f.OfMemory)
	}
	run.Steps[0].Measurements[0].Kind = measure.Latency
	if f := Run(run).Findings[0]; f.OfMemory || f.Cause.Name == cause.Unknown {
		t.Errorf("what is no memory is blamed on %+v: the test shows nothing", f.Cause)
	}
}
