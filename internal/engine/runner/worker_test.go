package runner

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"time"

	"storebench/internal/engine/task"
	"storebench/probes"
	"storebench/results/measure"
)

// Failed operations count against a volume, so a round that failed for another reason sends none.
func TestEnvironmentalErrorsDropMeasurements(t *testing.T) {
	t.Chdir(".") // the round enters its scratch directory
	s := createScratch(t, t.TempDir())
	for probeErr, wantSent := range map[error]bool{syscall.EMFILE: false, syscall.EFBIG: false, syscall.ENOSPC: false, syscall.ENOENT: false, syscall.EIO: true, syscall.ENOTSUP: true} {
		probe := &fakeProbe{measured: []measure.Measurement{{Metric: "election"}}, run: func(*probes.Env) error { return fmt.Errorf("19 of 48 groups failed: %w", probeErr) }}
		var sent strings.Builder
		send := func(ev roundEvent) { must(t, json.NewEncoder(&sent).Encode(ev)) }
		if err := runProbe(t.Context(), roundInput{Scratch: s.DirRef, Name: "round"}, probe, send); !errors.Is(err, probeErr) || strings.Contains(sent.String(), "election") != wantSent {
			t.Errorf("%v: runProbe() = %v and sent %s; want measurements: %v", probeErr, err, &sent, wantSent)
		}
	}
}

// Neither the probe nor the canary of a suspended round sends measurements.
func TestSuspendedRound(t *testing.T) {
	t.Chdir(".")
	s := createScratch(t, t.TempDir())
	suspendedFor = func() time.Duration { return 5 * time.Second }
	defer func() { suspendedFor = measure.LongestPause }()
	probe := &fakeProbe{measured: []measure.Measurement{{Metric: "election"}}, run: func(*probes.Env) error { return probes.ErrAborted }}
	var sent strings.Builder
	send := func(ev roundEvent) { must(t, json.NewEncoder(&sent).Encode(ev)) }
	err := runProbe(t.Context(), roundInput{Scratch: s.DirRef, Name: "round", Canary: &probes.Portable{Probe: &probes.Canary{Size: probes.CanaryBytes, Interval: 10 * time.Second}}}, probe, send)
	if err == nil || task.Classify(err) != task.KindTool || !strings.Contains(err.Error(), "suspended for 5.0 s") {
		t.Errorf("runProbe() = %v, want a tool error about the suspension", err)
	}
	if strings.Contains(sent.String(), "metric") {
		t.Errorf("runProbe() sent %s, want no measurements", &sent)
	}
}

// A worker runs the probe that was planned, including the parameters of embedded structs.
func TestProbeReachesWorker(t *testing.T) {
	for _, name := range probes.Names() {
		probe, err := probes.New(name)
		must(t, err)
		for _, parameter := range probes.Parameters(probe) {
			for _, value := range append(parameter.Choices, "0.5", "3", "7", "1234567", "17000001", "1.5s") {
				if probes.Set(probe, parameter.Name, value) != nil {
					continue
				}
				data, err := json.Marshal(roundInput{Probe: probes.Portable{Probe: probe}})
				must(t, err)
				var in roundInput
				must(t, json.Unmarshal(data, &in))
				if !reflect.DeepEqual(in.Probe.Probe, probe) {
					t.Fatalf("%s: sent %+v, received %+v", name, probe, in.Probe.Probe)
				}
			}
		}
	}
}
