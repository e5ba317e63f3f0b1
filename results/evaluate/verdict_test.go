package evaluate

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
	"storebench/results/system"
)

// TestRun modifies a passing run and checks the verdict.
func TestRun(t *testing.T) {
	contended := measure.Context{CPU: &measure.CPU{Steal: .7}}
	slow := times(3, latencies(ops(1000, 50*ms)))
	incident := func(kind results.IncidentKind) func(*testing.T, *results.Run) {
		return func(_ *testing.T, run *results.Run) {
			run.Incidents = []results.Incident{{Kind: kind, Step: "disk", Round: 2, At: started.Add(time.Second), Detail: "test detail"}}
		}
	}
	warn := func(run *results.Run) { run.Profile.Thresholds[0].Level = profiles.LevelWarn }
	tests := []struct {
		name    string
		change  func(*testing.T, *results.Run)
		want    results.Status
		partial bool
		names   []string           // of the run rules' findings
		code    results.ReasonCode // of the first finding, if any
	}{
		{"unchanged", func(*testing.T, *results.Run) {}, results.Pass, false, nil, results.WithinBound},
		{"stalled", incident(results.Stalled), results.Fail, false, []string{"no I/O hang"}, results.IOHang},
		{"an I/O error", incident(results.VolumeError), results.Fail, false, []string{"no I/O errors"}, results.IOError},
		{"tool error", incident(results.ToolError), results.Inconclusive, false, []string{"no step errors"}, results.StepError},
		{"the reserve was reached", incident(results.Full), results.Inconclusive, false, []string{"free space above reserve"}, results.SpaceRanOut},
		{"impact on live data", incident(results.LiveImpact), results.Inconclusive, false, []string{"no impact on live data"}, results.SlowedLiveIO},
		{"a stall outside the measurements", incident(results.SlowOperation), results.Inconclusive, false, []string{"no I/O stalls outside measurements"}, results.UnmeasuredStall},
		{"interrupted", incident(results.Interrupted), results.Inconclusive, false, []string{results.RuleInterrupted}, results.RunInterrupted},
		{"interrupted before a step", func(_ *testing.T, run *results.Run) { run.Interrupted = true }, results.Inconclusive, false, []string{results.RuleInterrupted}, results.RunInterrupted},
		{"unknown incident kind", incident("flood"), results.Inconclusive, false, []string{"no unknown incidents"}, results.UnknownIncident},
		{"out of time with enough data", incident(results.OutOfTime), results.Pass, false, nil, results.WithinBound},
		{"out of time without data", func(t *testing.T, run *results.Run) {
			incident(results.OutOfTime)(t, run)
			run.Steps[0].Measurements = nil
		}, results.Inconclusive, false, nil, results.NotMeasured},
		{"out of time with too little data", func(t *testing.T, run *results.Run) {
			incident(results.OutOfTime)(t, run)
			run.Steps[0].Measurements[0].Rounds = times(1, latencies(ops(20, ms)))
		}, results.Inconclusive, false, nil, results.TooFewSamples},
		{"volume not durable", func(_ *testing.T, run *results.Run) {
			run.Volume.Durability = system.Durability{State: system.NotDurable, Reason: "tmpfs is memory"}
		}, results.Fail, false, []string{results.RuleDurable}, results.VolumeNotDurable},
		{"peer servers in memory", func(_ *testing.T, run *results.Run) {
			run.Raft = &results.Raft{Peers: &system.Volume{Durability: system.Durability{State: system.NotDurable}}}
		}, results.Pass, false, nil, results.WithinBound},
		{"no thresholds", func(_ *testing.T, run *results.Run) { run.Profile.Thresholds = nil }, results.Inconclusive, false, nil, ""},
		{"no thresholds, volume not durable", func(_ *testing.T, run *results.Run) {
			run.Profile.Thresholds = nil
			run.Volume.Durability.State = system.NotDurable
		}, results.Fail, false, []string{results.RuleDurable}, results.VolumeNotDurable},
		{"an empty run", func(_ *testing.T, run *results.Run) { *run = results.Run{} }, results.Inconclusive, false, nil, ""},

		{"a warning", func(_ *testing.T, run *results.Run) { warn(run); run.Steps[0].Measurements[0].Rounds = slow }, results.Warn, false, nil, results.BeyondBound},
		{"a warning that stays undecided", func(_ *testing.T, run *results.Run) {
			warn(run)
			run.Steps[0].Measurements[0].Rounds = times(3, latencies(ops(20, ms)))
		}, results.Warn, false, nil, results.TooFewSamples},
		{"a warning without data", func(_ *testing.T, run *results.Run) { warn(run); run.Steps[0].Measurements = nil }, results.Inconclusive, false, nil, results.NotMeasured},
		{"warning caused by CPU contention", func(t *testing.T, run *results.Run) {
			warn(run)
			run.Profile.Thresholds = append(run.Profile.Thresholds, newThreshold(t, "disk_write.max < 2s", profiles.LevelFail))
			run.Steps[0].Measurements[0].Rounds = times(3, withContext(slow[0], contended))
		}, results.Pass, false, nil, results.CPUContention},
		{"only threshold undecided due to CPU contention", func(_ *testing.T, run *results.Run) {
			warn(run)
			run.Steps[0].Measurements[0].Rounds = times(3, withContext(slow[0], contended))
		}, results.Inconclusive, false, nil, results.CPUContention},

		{"the worst finding wins: fail over inconclusive", func(t *testing.T, run *results.Run) {
			run.Steps[0].Measurements[0].Rounds = slow
			incident(results.ToolError)(t, run)
		}, results.Fail, false, []string{"no step errors"}, results.StepError},
		{"the worst finding wins: inconclusive over warn", func(t *testing.T, run *results.Run) {
			warn(run)
			run.Steps[0].Measurements[0].Rounds = slow
			incident(results.ToolError)(t, run)
		}, results.Inconclusive, false, []string{"no step errors"}, results.StepError},

		{"the step was skipped", func(_ *testing.T, run *results.Run) {
			run.Profile.Thresholds = append(run.Profile.Thresholds, newThreshold(t, "tape_write.p99 < 10ms", profiles.LevelFail))
			run.Profile.Steps = append(run.Profile.Steps, profiles.Step{Name: "tape", Probe: "tape"})
			run.Skipped, run.SkippedMetrics = []string{"tape"}, []string{"tape_write"}
		}, results.Incomplete, true, nil, results.WithinBound},
		{"all steps were skipped", func(_ *testing.T, run *results.Run) {
			run.Skipped, run.SkippedMetrics, run.Steps = []string{"disk"}, []string{"disk_write"}, nil
		}, results.Inconclusive, true, nil, ""},
		{"skipped, only an informative step ran", func(_ *testing.T, run *results.Run) {
			run.Skipped, run.SkippedMetrics = []string{"disk"}, []string{"disk_write"}
			run.Profile.Steps = append(run.Profile.Steps, profiles.Step{Name: "older", Probe: "disk", Informative: true})
			run.Steps[0].Name, run.Steps[0].Informative = "older", true
		}, results.Inconclusive, true, nil, ""},
		{"the skipped step measures another metric", func(_ *testing.T, run *results.Run) {
			run.Skipped, run.SkippedMetrics, run.Steps = []string{"disk"}, []string{"disk_read"}, nil
		}, results.Inconclusive, false, nil, results.NotMeasured},
		{"skipped step does not hide a step without data", func(_ *testing.T, run *results.Run) {
			run.SkippedMetrics = []string{"disk_write"}
			run.Profile.Steps = append(run.Profile.Steps, profiles.Step{Name: "other", Probe: "disk"})
			run.Skipped, run.Steps[0].Measurements = []string{"other"}, nil
		}, results.Inconclusive, false, nil, results.NotMeasured},

		{"metric only in the skipped step of a probe", func(_ *testing.T, run *results.Run) {
			run.Profile.Thresholds = append(run.Profile.Thresholds, newThreshold(t, "disk_drain < 4s", profiles.LevelFail))
			run.Profile.Steps = append(run.Profile.Steps, profiles.Step{Name: "other", Probe: "disk"})
			run.Skipped, run.SkippedMetrics = []string{"other"}, []string{"disk_drain"}
		}, results.Incomplete, true, nil, results.WithinBound},
		{"value missing from some rounds", func(_ *testing.T, run *results.Run) {
			run.Profile.Thresholds[0] = newThreshold(t, "disk_drain < 4s", profiles.LevelFail)
			drain := run.Steps[0].Measurements[0]
			drain.Metric, drain.ID, drain.Rounds = "drain", "disk_drain", values(1, 2)
			run.Steps[0].Measurements = append(run.Steps[0].Measurements, drain)
		}, results.Inconclusive, false, nil, results.MissingRounds},
		{"a measurement warning does not prevent a pass", func(_ *testing.T, run *results.Run) {
			run.Steps[0].Measurements[0].Warnings = []string{"the cache was warm"}
		}, results.Pass, false, nil, results.WithinBound},
		{"unknown statistic", func(_ *testing.T, run *results.Run) { run.Profile.Thresholds[0].Stat.Name = "mode" }, results.Inconclusive, false, nil, results.NotMeasured},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			run := runOf(t, times(3, latencies(ops(1000, ms))), "disk_write.p99 < 10ms")
			tt.change(t, run)
			v := Run(run)
			if v.Status != tt.want || tt.partial != (len(v.Skipped) > 0) {
				t.Errorf("%s, skipped %q; want %s, skipped: %v", v.Status, v.Skipped, tt.want, tt.partial)
			}
			var names []string
			for _, f := range v.Findings {
				if f.Threshold == nil {
					names = append(names, f.Name)
				}
			}
			if diff := cmp.Diff(tt.names, names); diff != "" {
				t.Errorf("run rule findings (-want +got):\n%s", diff)
			}
			if len(v.Findings) > 0 && v.Findings[0].Code != tt.code {
				t.Errorf("code %q, want %q", v.Findings[0].Code, tt.code)
			}
		})
	}
}

// An informative step is evaluated, but does not affect the verdict.
func TestInformative(t *testing.T) {
	for _, took := range []time.Duration{ms, 50 * ms} {
		run := runOf(t, times(3, latencies(ops(1000, ms))), "disk_write.p99 < 10ms")
		older := run.Steps[0]
		older.Name, older.Informative = "older", true
		older.Measurements = []measure.Measurement{{Metric: "write", ID: "disk_write", Unit: measure.Seconds, Rounds: times(3, latencies(ops(1000, took)))}}
		run.Steps = append(run.Steps, older)
		v := Run(run)
		if v.Status != results.Pass || len(v.Findings) != 1 || len(v.Informative) != 1 {
			t.Fatalf("%s with %d findings, %d informative", v.Status, len(v.Findings), len(v.Informative))
		}
		if failed := v.Informative[0].Status == results.Fail; failed != (took > 10*ms) {
			t.Errorf("informative at %v is %s", took, v.Informative[0].Status)
		}
	}
	t.Run("only informative steps", func(t *testing.T) {
		run := runOf(t, times(3, latencies(ops(1000, ms))), "disk_write.p99 < 10ms")
		run.Steps[0].Informative = true
		if v := Run(run); v.Status != results.Inconclusive {
			t.Error(v.Status)
		}
	})
}

// A threshold must hold for every measurement of its metric.
func TestEveryMeasurement(t *testing.T) {
	run := runOf(t, times(3, latencies(ops(1000, ms))), "disk_write.p99 < 10ms")
	other := run.Steps[0]
	other.Variant, other.Labels = "size=8KiB", map[string]string{"size": "8KiB"}
	other.Measurements = []measure.Measurement{{Metric: "write", ID: "disk_write", Unit: measure.Seconds, Rounds: times(3, latencies(ops(20, ms)))}}
	run.Steps = append(run.Steps, other)
	v := Run(run)
	if v.Status != results.Inconclusive || len(v.Findings) != 2 {
		t.Fatalf("%s with %d findings", v.Status, len(v.Findings))
	}
}

func TestStalledCause(t *testing.T) {
	throttled := latencies(ops(100, ms))
	throttled.Context.Pressure = &measure.Pressure{IO: .6}
	throttled.Context.Device = &measure.Device{Name: "vdb", WriteSeconds: 60e-6}
	for _, tt := range []struct {
		kind               results.IncidentKind
		fileSystem, device string
		rounds             []measure.Round
		want               cause.Name
	}{
		{results.Stalled, "ext4", "vdb", nil, cause.Device},
		{results.Stalled, "fuse.s", "", nil, cause.FileSystem},
		{results.Stalled, "nfs4", "", nil, cause.Network},
		{results.VolumeError, "nfs4", "", nil, cause.Network},
		{results.Stalled, "ext4", "vdb", []measure.Round{throttled}, cause.Throttle},
		{results.VolumeError, "ext4", "vdb", []measure.Round{throttled}, cause.Device},
	} {
		run := runOf(t, tt.rounds)
		run.Volume.FileSystem, run.Volume.Device.Name = tt.fileSystem, tt.device
		run.Incidents = []results.Incident{{Kind: tt.kind, At: started, Detail: "timed out"}}
		if got := Run(run).Problems()[0].Cause; got == nil || got.Name != tt.want {
			t.Errorf("%s of %s on device %q: cause = %v, want %s", tt.kind, tt.fileSystem, tt.device, got, tt.want)
		}
	}
}

func TestHangReportsOneTimeout(t *testing.T) {
	run := runOf(t, nil)
	run.Incidents = []results.Incident{{Kind: results.Stalled, At: started, Detail: "disk: timed out after 8s; timed out waiting for process 7"}}
	f := Run(run).Findings[0]
	if text := f.Reason() + strings.Join(f.Cause.Evidence, " "); strings.Count(text, "timed out") != 1 {
		t.Errorf("reason and cause: %q", text)
	}
}

// A hang is attributed to the volume's device, or to the network below its file system.
func TestHangCause(t *testing.T) {
	for want, v := range map[cause.Name]system.Volume{
		cause.Device:  {FileSystem: "ext4", Device: system.Device{Name: "sda"}},
		cause.Network: {FileSystem: "nfs4"},
	} {
		if got := incidentCause(&results.Run{Volume: v}, results.Incident{Kind: results.Stalled, Detail: "timed out"}); got.Name != want {
			t.Errorf("hang on %s: cause = %s, want %s", v.FileSystem, got.Name, want)
		}
	}
}

// Text that was recorded during the run must reach the reader.
func TestReasonsQuoteRecordedText(t *testing.T) {
	run := runOf(t, times(3, latencies(ops(1000, ms))), "disk_write.p99 < 10ms")
	run.Steps[0].Measurements[0].Warnings = []string{"test warning"}
	run.Incidents = []results.Incident{{Kind: results.ToolError, At: started.Add(time.Second), Detail: "test detail"}}
	run.Volume.Durability = system.Durability{State: system.NotDurable, Reason: "test reason"}
	findings := Run(run).Findings
	for i, want := range []string{"test reason", "after 1s: test detail", "test warning"} {
		if got := findings[i].Reason(); !strings.Contains(got, want) {
			t.Errorf("reason %q, want it to contain %q", got, want)
		}
	}
}

func TestDescriptionOfOverlappingStalls(t *testing.T) {
	r := latencies(ops(1000, ms))
	for _, s := range []struct{ at, took float64 }{{3, 2}, {3.5, 2}, {2, .6}, {10, 1}, {.5, 4}} {
		r.Distribution.Censor(s.at, s.took, 1)
	}
	r.Elapsed = 20
	f := Run(runOf(t, []measure.Round{r}, "disk_write.max < 2s")).Findings[0]
	const want = "stalled 20% of the time: 2.5 s at 12:00:01.0 UTC, 1.0 s at 12:00:09.0 UTC, 0.5 s at 12:00:00.0 UTC"
	if !strings.Contains(f.Reason(), want) {
		t.Errorf("reason %q, want it to contain %q", f.Reason(), want)
	}
}

// A variant without measurements prevents a pass, however well the other variants did.
func TestUnmeasuredVariant(t *testing.T) {
	run := runOf(t, times(3, latencies(ops(1000, ms))), "disk_write.p99 < 10ms")
	variant := run.Steps[0]
	variant.Variant, variant.Labels, variant.Measurements = "size=1GiB", map[string]string{"size": "1GiB"}, nil
	run.Steps = append(run.Steps, variant)
	v := Run(run)
	if v.Status != results.Inconclusive || len(v.Findings) != 2 {
		t.Errorf("%s with %d findings, want inconclusive with one finding per variant", v.Status, len(v.Findings))
	}
	run.Steps[1].Informative = true
	if v := Run(run); v.Status != results.Pass {
		t.Errorf("%s, want pass: an informative variant changes nothing", v.Status)
	}
}
