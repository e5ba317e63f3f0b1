package checkreport

import (
	"slices"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/report"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/cause"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/system"
	"storebench/internal/text/units"
)

// SummaryJSON is what --json prints: a few kB for jq, unlike the result file. Latencies are in
// seconds, and a value that is not known is null.
type SummaryJSON struct {
	Verdict results.Status `json:"verdict"`
	// Recorded is the verdict with which a saved run was first saved, if that differs from Verdict.
	Recorded *results.Status `json:"recorded_verdict,omitempty"`
	Problem
	ID       string            `json:"id"`
	Started  time.Time         `json:"started"`
	Duration float64           `json:"duration"`
	Profile  string            `json:"profile"`
	Labels   map[string]string `json:"labels,omitempty"`
	Server   report.NATSServer `json:"nats_server"`
	Volume   volumeJSON        `json:"volume,omitzero"`
	Cluster  *clusterJSON      `json:"cluster,omitempty"` // in place of Volume
	Workload workload.Workload `json:"workload"`
	// Only a check has Headroom, and only a plan has Capacity and Forecast.
	Headroom *capacity.Headroom       `json:"headroom"`
	Demand   *evaluate.MeasuredDemand `json:"demand"`
	Capacity *capacity.LoadLimits     `json:"capacity,omitempty"`
	Forecast *capacity.Forecast       `json:"forecast,omitempty"`
	// Recovery is nil unless the run shows the capacity of a volume.
	Recovery *capacity.Recovery `json:"recovery"`
	// Rehearsal is set if the check had one.
	Rehearsal *RehearsalJSON `json:"rehearsal,omitempty"`
	// ServerLoss is set if the run has tested the busiest server of a cluster.
	ServerLoss *capacity.ServerLoss `json:"server_loss,omitempty"`
	Notes      []string             `json:"notes"`
	// Metrics has the measurements of the whole run, and Groups and Servers those of each scope.
	Metrics      MetricsJSON            `json:"metrics"`
	Groups       map[string]MetricsJSON `json:"groups,omitempty"`
	Servers      map[string]MetricsJSON `json:"servers,omitempty"`
	Thresholds   []thresholdJSON        `json:"thresholds"`
	SkippedSteps []string               `json:"skipped_steps"`
	Gate         *results.ReportedGate  `json:"gate,omitempty"`
}

// MetricsJSON has the measure.Percentiles of each latency, and the evaluate.ValueOf each other metric.
type MetricsJSON map[metrics.Metric]any

type volumeJSON struct {
	Path             string                 `json:"path"`
	FileSystem       string                 `json:"file_system"`
	Device           string                 `json:"device"`
	FreeBytes        int64                  `json:"free_bytes"`
	Durability       system.DurabilityState `json:"durability"`
	DurabilityReason string                 `json:"durability_reason"`
	NoopSyncTested   bool                   `json:"noop_fsync_tested"`
	Type             string                 `json:"type,omitempty"`
	// PossibleTypes is set if the verdict depends on a type that is unknown.
	PossibleTypes []evaluate.TypeVerdict `json:"possible_types,omitempty"`
}

type clusterJSON struct {
	Address string       `json:"address"`
	Name    string       `json:"name"`
	Cause   *cause.Cause `json:"cause"` // of the most severe problem
}

// thresholdJSON is the outcome of the thresholds on one statistic and scope. It passes if Value satisfies
// Op against both Warn and Fail. Either may be null.
type thresholdJSON struct {
	ID      string           `json:"id"`
	Scope   string           `json:"subject,omitempty"`
	Outcome evaluate.Outcome `json:"outcome"`
	Cause   cause.Name       `json:"cause,omitempty"`
	Value   *float64         `json:"value"`
	evaluate.ValueBound
	Unit units.Unit     `json:"unit"`
	Op   profiles.Op    `json:"op"`
	Warn *float64       `json:"warn"`
	Fail *float64       `json:"fail"`
	Uses []evaluate.Use `json:"uses,omitempty"` // the terms of a utilization
}

// Summary returns the output of --json.
func (r Builder) Summary() SummaryJSON {
	run := r.Run
	v := r.Verdict
	s := SummaryJSON{
		Verdict:      v.Status,
		Recorded:     run.Whole().Recording().VerdictBefore(v.Status),
		Problem:      r.WorstProblem(),
		ID:           run.ID,
		Started:      run.Started,
		Duration:     run.Ended.Sub(run.Started).Round(time.Millisecond).Seconds(),
		Profile:      run.Profile.Name,
		Labels:       run.Labels,
		Server:       report.NATSServerOf(run),
		Workload:     run.Workload,
		Headroom:     r.headroom(),
		Demand:       v.Demand,
		Recovery:     r.recovery,
		Rehearsal:    r.rehearsal(),
		ServerLoss:   r.ServerLoss(),
		Notes:        WithAssumptions(r.assumed(), r.MainNotes()),
		Thresholds:   thresholdsJSON(v),
		SkippedSteps: prose.Unique(run.SkippedSteps()),
		Gate:         run.Gate.Reported(),
	}
	s.Workload.Server.Version = serverVersion(run)
	s.addMetrics(run, v)
	if run.ChecksCluster() {
		s.Cluster = &clusterJSON{Address: run.Volume.Path, Name: run.Cluster.Name}
		if problems := v.Problems(); len(problems) > 0 {
			s.Cluster.Cause = problems[0].Cause
		}
		return s
	}
	s.Volume = r.volumeSummary()
	return s
}

func (r Builder) volumeSummary() volumeJSON {
	volume := r.Run.Volume
	s := volumeJSON{
		Path:             volume.Path,
		FileSystem:       volume.FileSystem,
		Type:             r.Run.KnownType().Name,
		Device:           prose.DeviceName(volume),
		FreeBytes:        volume.AvailableBytes,
		Durability:       r.Verdict.Durability,
		DurabilityReason: volume.Durability.Reason,
		NoopSyncTested:   r.Verdict.NoopSyncTested,
	}
	// If a no-op fsync changed the durability, the reason of the volume's classification no longer applies.
	durabilityChanged := r.Verdict.Durability != volume.Durability.State
	for _, f := range r.Verdict.Findings {
		if f.Rule == evaluate.RuleNoopSync && durabilityChanged {
			s.DurabilityReason = DescribeObservation(r.Run, f)
		}
		if f.Types != nil {
			s.PossibleTypes = f.Types
		}
	}
	return s
}

// addMetrics sets Metrics, Groups and Servers. Metrics has every metric: a latency pooled over all groups or servers,
// and any other metric for the worst of them.
func (s *SummaryJSON) addMetrics(run *results.Run, v evaluate.Verdict) {
	s.Metrics = MetricsJSON{}
	s.Groups = map[string]MetricsJSON{}
	s.Servers = map[string]MetricsJSON{}
	for _, definition := range metrics.Definitions() {
		m := definition.Metric
		readings := run.Rounds.Readings(m)
		if m.Is(metrics.Histogram) && readings != nil {
			s.Metrics[m] = v.Percentiles(readings, m, "")
		} else {
			s.Metrics[m] = evaluate.ValueOf(run, m)
		}

		byScope := s.Groups
		if m.Is(metrics.PerServer) {
			byScope = s.Servers
		}
		for _, scope := range prose.Unique(readings.Scopes()) { // without "", which stands for the whole run
			if byScope[scope] == nil {
				byScope[scope] = MetricsJSON{}
			}
			if m.Is(metrics.Histogram) {
				byScope[scope][m] = v.Percentiles(readings.Of(scope), m, scope)
			} else {
				byScope[scope][m] = evaluate.ValueInScope(run, m, scope)
			}
		}
	}
}

// thresholdsJSON has an element for each statistic and scope that has a threshold.
func thresholdsJSON(v evaluate.Verdict) []thresholdJSON {
	thresholds := []thresholdJSON{}
	for _, same := range results.GroupBy(v.Findings, StatisticKey) {
		f := slices.MinFunc(same, evaluate.BySeverity)
		if !f.IsThreshold() || f.Outcome == evaluate.Skipped {
			continue
		}
		t := thresholdJSON{
			ID: f.ID(), Scope: f.Scope, Outcome: f.Outcome, Value: f.Value, ValueBound: f.ValueBound(),
			Unit: f.Threshold.BaseUnit(), Op: f.Threshold.Op, Uses: f.Uses,
		}
		if f.Cause != nil {
			t.Cause = f.Cause.Name
		}
		for _, other := range same {
			if other.Threshold.Level == profiles.LevelWarn {
				t.Warn = &other.Threshold.Value
			} else {
				t.Fail = &other.Threshold.Value
			}
		}
		thresholds = append(thresholds, t)
	}
	return thresholds
}
