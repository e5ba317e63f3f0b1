package evaluate

import (
	"strings"
	"testing"
	"time"

	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
)

// withParts returns a server's memory measurement, followed by one for each of its parts.
func withParts(server string, whole []float64, parts map[string][]float64) []measure.Measurement {
	all := []measure.Measurement{{Metric: "memory", ID: "disk_memory", Unit: measure.Bytes, Labels: map[string]string{"server": server}, Rounds: values(whole...)}}
	for name, perRound := range parts {
		all = append(all, measure.Measurement{
			Metric: "share", Unit: measure.Bytes, Kind: measure.Part, PartOf: "memory", Description: "description of " + name, Fix: "reduce " + name,
			Labels: map[string]string{"server": server, measure.PartLabel: name}, Rounds: values(perRound...),
		})
	}
	return all
}

// Parts belong to the measurement with the same labels and to its highest round, largest first.
func TestPartsOf(t *testing.T) {
	step := results.Step{Measurements: append(
		withParts("a", []float64{7, 10}, map[string][]float64{"cache": {1, 8}, "index": {3, 2}, "timers": {3}}),
		withParts("b", []float64{99}, map[string][]float64{"buffers": {99}})...)}
	for _, m := range step.Measurements {
		for i := range m.Rounds {
			m.Rounds[i].Start = time.Unix(int64(i), 0)
		}
	}
	parts := step.PartsOf(step.Measurements[0])
	if len(parts) != 2 {
		t.Fatalf("%+v, want two parts", parts)
	}
	if parts[0].Name != "cache" || parts[0].Share != .8 || parts[1].Value != 2 {
		t.Errorf("%+v, want 8 of cache and 2 of index", parts)
	}
	if parts := (results.Step{}).PartsOf(step.Measurements[0]); parts != nil {
		t.Errorf("%+v of a step without parts", parts)
	}
}

// Titles distinguish the measurements of one metric by their labels.
func TestTitlesHaveLabels(t *testing.T) {
	run := runOf(t, values(10), "disk_memory < 20B")
	run.Steps[0].Measurements = append(withParts("a", []float64{10}, nil), withParts("b", []float64{10}, nil)...)
	if all := Run(run).Findings; len(all) != 2 || all[0].Title != "disk_memory (a)" || all[1].Title != "disk_memory (b)" {
		t.Errorf("%+v, want titles that name a and b", all)
	}
}

// A violated threshold names the largest part and its fix.
func TestLargestPartIsTheCause(t *testing.T) {
	for bound, want := range map[string]results.Status{"5B": results.Fail, "20B": results.Pass} {
		run := runOf(t, values(10), "disk_memory < "+bound)
		run.Steps[0].Measurements = withParts("a", []float64{10}, map[string][]float64{"cache": {8}, "index": {2}})
		f := Run(run).Findings[0]
		if f.Status != want {
			t.Fatalf("under %s: %v (%s), want %v", bound, f.Status, f.Reason(), want)
		}
		if want == results.Pass {
			if f.Cause != nil || f.Advice() != "" {
				t.Errorf("passed threshold has cause %+v", f.Cause)
			}
			continue
		}
		if f.Cause.Name != cause.Part || !strings.Contains(f.Cause.Evidence[0], "80%") || f.Advice() != "reduce cache; reduce index" {
			t.Errorf("cause %+v, advice %q; want cache first", f.Cause, f.Advice())
		}
	}
}

// A busy volume does not explain a server's memory use.
func TestVolumeDoesNotExplainMemory(t *testing.T) {
	run := runOf(t, values(10), "disk_memory < 5B")
	memory := measure.Measurement{Metric: "memory", ID: "disk_memory", Unit: measure.Bytes, Kind: measure.Memory, Rounds: values(10)}
	memory.Rounds[0].Context = measure.Context{Device: &measure.Device{Name: "sda", Busy: 1, Writes: 100, WriteSeconds: 1}, Pressure: &measure.Pressure{IO: 1, IOFull: 1}}
	run.Steps[0].Measurements = []measure.Measurement{memory}
	if f := Run(run).Findings[0]; f.Status != results.Fail || !f.IsMemory || f.Cause.Name != cause.Unknown {
		t.Errorf("%s by %+v, of memory: %v", f.Status, f.Cause, f.IsMemory)
	}
	run.Steps[0].Measurements[0].Kind = measure.Latency
	if f := Run(run).Findings[0]; f.IsMemory || f.Cause.Name == cause.Unknown {
		t.Errorf("control with a latency metric: cause = %+v, want a known cause", f.Cause)
	}
}
