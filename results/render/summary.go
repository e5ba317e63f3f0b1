package render

import (
	"io"
	"time"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/compare"
	"storebench/results/measure"
	"storebench/results/system"
)

var _ = register(Format{Name: "summary", Render: renderSummary, Compare: compareJSON})

// summaryJSON is what --json prints: a few kB for jq, unlike the result file. Latencies are in
// seconds, and a value that is not known is null.
type summaryJSON struct {
	Verdict  results.Status    `json:"verdict"`
	Cause    string            `json:"cause,omitempty"`
	Impact   string            `json:"impact,omitempty"`
	Fix      string            `json:"fix,omitempty"`
	Also     string            `json:"also,omitempty"` // further faults
	ID       string            `json:"id"`
	Started  time.Time         `json:"started"`
	Duration float64           `json:"duration"`
	Profile  string            `json:"profile"`
	Labels   map[string]string `json:"labels,omitempty"`
	Volume   volumeJSON        `json:"volume,omitzero"`
	Cluster  *clusterJSON      `json:"cluster,omitempty"` // in place of Volume
	Workload profiles.Workload `json:"workload"`
	Server   serverJSON        `json:"server"`
	// Headroom is the lowest of Resources. Only a plan has Capacity.
	Headroom  *results.Headroom  `json:"headroom"`
	Resources []results.Headroom `json:"resources"`
	Demand    *results.Demand    `json:"demand"`
	Capacity  *results.Capacity  `json:"capacity,omitempty"`
	Notes     []string           `json:"notes"`
	// Metrics has the rows of the latency table by metric ID.
	Metrics      map[string]results.Percentiles `json:"metrics"`
	Thresholds   []thresholdJSON                `json:"thresholds"`
	OtherMetrics []results.MetricValue          `json:"other_metrics"` // those without a threshold
	SkippedSteps []string                       `json:"skipped_steps"`
	// Baseline has the shape of storebench compare --json.
	Baseline *compare.Comparison `json:"baseline,omitempty"`
}

type volumeJSON struct {
	Path             string                 `json:"path"`
	FileSystem       string                 `json:"file_system"`
	Device           string                 `json:"device"`
	FreeBytes        int64                  `json:"free_bytes"`
	Durability       system.DurabilityState `json:"durability"`
	DurabilityReason string                 `json:"durability_reason"`
	NoopSyncTested   bool                   `json:"noop_fsync_tested"`
}

type clusterJSON struct {
	Address string `json:"address"`
	Name    string `json:"name"`
	// Servers has the latencies by server and metric ID, and Cause is that of the most severe problem.
	Servers map[string]map[string]results.Percentiles `json:"servers"`
	Cause   *cause.Cause                              `json:"cause"`
}

type serverJSON struct {
	Version     string `json:"version"`
	IOSemaphore []int  `json:"io_semaphore"`
}

// thresholdJSON passes if "Value Op Warn" and "Value Op Fail" hold with confidence.
type thresholdJSON struct {
	ID      string         `json:"id"`
	Status  results.Status `json:"status"`
	Value   *float64       `json:"value"`
	AtLeast bool           `json:"at_least,omitempty"` // Value is a lower bound
	Unit    measure.Unit   `json:"unit,omitempty"`
	Op      profiles.Op    `json:"op"`
	Warn    *float64       `json:"warn"`
	Fail    *float64       `json:"fail"`
	Step    string         `json:"step,omitempty"`
}

func renderSummary(w io.Writer, r Report) error {
	if r.Run.Kind() == results.Benchmarking {
		return writeJSON(w, benchSummary(r))
	}
	run, v := r.Run, r.Run.Volume
	s := summaryJSON{
		Verdict: r.Verdict.Status, ID: run.ID, Started: run.Started, Duration: run.Ended.Sub(run.Started).Round(time.Millisecond).Seconds(),
		Profile: run.Profile.Name, Labels: run.Labels, Workload: run.Profile.Workload, Server: serverJSON{serverVersion(run), run.Semaphore.Evaluated},
		Volume:  volumeJSON{v.Path, v.FileSystem, deviceName(v), v.AvailableBytes, r.Verdict.Durability.State, r.Verdict.Durability.Reason, r.Verdict.NoopSyncTested},
		Metrics: map[string]results.Percentiles{}, Thresholds: []thresholdJSON{}, SkippedSteps: append([]string{}, run.SkippedSteps()...),
		Headroom: r.Verdict.Headroom, Resources: append([]results.Headroom{}, r.Verdict.Resources...), Demand: r.Verdict.Demand,
		Capacity: r.Verdict.Capacity, Notes: append([]string{}, runNotes(run)...), Baseline: r.Baseline,
	}
	s.OtherMetrics = append([]results.MetricValue{}, r.Verdict.OtherMetrics...)
	if run.Cluster != nil {
		s.Volume, s.Cluster = volumeJSON{}, &clusterJSON{Address: v.Path, Name: run.Cluster.Name, Servers: serverLatencies(run)}
		if problems := r.Verdict.Problems(); len(problems) > 0 {
			s.Cluster.Cause = problems[0].Cause
		}
	}
	s.Workload.Fanout = s.Workload.EffectiveFanout()
	for _, line := range explanation(r) {
		switch line.Name {
		case "Cause":
			s.Cause = line.Value
		case "Impact":
			s.Impact = line.Value
		case "Fix":
			s.Fix = line.Value
		case "Also":
			s.Also = line.Value
		}
	}
	for _, op := range r.Operations() {
		s.Metrics[op.ID] = op.Percentiles
	}
	for _, t := range r.Verdict.Thresholds() {
		s.Thresholds = append(s.Thresholds, thresholdJSON{t.ID, t.Status, t.Observed, t.AtLeast, t.Threshold.Unit, t.Threshold.Op, t.Warn, t.Fail, t.Step})
	}
	return writeJSON(w, s)
}
