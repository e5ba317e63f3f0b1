package doctor

import (
	"context"
	"fmt"
	"runtime"
	"time"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/engine"
	"storebench/internal/engine/runner"
	"storebench/internal/engine/sysinfo"
	"storebench/internal/page"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// Thresholds of the probe, in seconds.
const (
	// etcd's guideline for a Raft log device, which check applies to the 99th percentile.
	elevatedFsync = 0.010
	// Ten times that. In the recorded clusters, groups lose quorum at 100 ms and more.
	slowFsync = 0.100
	// The Raft heartbeat interval (hbIntervalDefault in nats-server's raft.go).
	stalledFsync = 1.0
)

// probeOverhead is the time that a probe may take to start and to clean up.
const probeOverhead = 15 * time.Second

// ProbeResult is the latency of small appends with fdatasync on the store's volume.
type ProbeResult struct {
	Dir   string `json:"dir"`
	Count int64  `json:"count"`
	// Latencies are in seconds, and 0 if no fsync completed.
	Median    float64            `json:"p50_seconds"`
	P99       float64            `json:"p99_seconds"`
	Max       float64            `json:"max_seconds"`
	Incidents []results.Incident `json:"incidents,omitempty"`
}

// probe runs the fsync step of the quick profile. The engine limits its rate, and stops it if
// it slows down a live store.
func (c *collector) probe(ctx context.Context, e *Evidence) {
	run, err := c.runProbe(ctx)
	if err != nil {
		e.Gaps = append(e.Gaps, c.gap(diagnosis.Probe, "the disk", err, true))
		return
	}
	e.Probe = &ProbeResult{Dir: c.Store, Incidents: run.Incidents}
	for _, m := range run.Measurements() {
		if d := measure.MergedRounds(m.Rounds); m.Metric == "fdatasync" && d != nil && d.Count() > 0 {
			e.Probe.Count, e.Probe.Median, e.Probe.P99, e.Probe.Max = d.Count(), d.Quantile(0.5), d.Quantile(0.99), d.Max()
		}
	}
}

func (c *collector) runProbe(ctx context.Context) (*results.Run, error) {
	const step = "fsync"
	profile, err := profiles.Load("quick")
	if err != nil {
		return nil, err
	}
	profile.Resolve()
	profile.Thresholds = nil
	profile.Planned, profile.MaxDuration = 0, profiles.Duration(c.Probe+probeOverhead)
	for i := range profile.Steps {
		if s := &profile.Steps[i]; s.Name == step {
			s.Rounds, s.Duration = 1, profiles.Duration(c.Probe)
		}
	}
	req := engine.Request{Dir: c.Store, Tool: c.Tool, Host: sysinfo.Host(), Seed: 1, Reserve: runner.Reserve{Fraction: 0.05}}
	req.Profile, req.Only, req.AllowLive, req.CPUs = profile, []string{step}, true, runtime.NumCPU()
	return engine.Run(ctx, req)
}

// analyze turns the probe's latency and incidents into findings. It uses the median rather than a high
// percentile, because a few seconds give few samples and a busy machine inflates the tail.
func (p *ProbeResult) analyze() diagnosis.Analysis {
	a := diagnosis.Analysis{Source: diagnosis.Probe}
	add := func(id string, severity diagnosis.Severity, answer diagnosis.Answer, kind diagnosis.Kind, summary, evidence string) {
		a.Findings = append(a.Findings, diagnosis.Finding{ID: id, Severity: severity, Storage: answer, Kind: kind, Summary: summary, Evidence: []string{evidence}})
	}
	for _, i := range p.Incidents {
		evidence := fmt.Sprintf("The fsync probe in %s stopped: %s.", p.Dir, i.Detail)
		switch i.Kind {
		case results.Stalled:
			add("probe-hung", diagnosis.Failing, diagnosis.Yes, diagnosis.Slow, "The volume on {node} does not respond", evidence)
		case results.VolumeError:
			add("probe-io-error", diagnosis.Failing, diagnosis.Yes, diagnosis.IOError, "The volume on {node} returns I/O errors", evidence)
		case results.Full:
			add("probe-full", diagnosis.Warning, diagnosis.Yes, diagnosis.Full, "The volume on {node} is nearly full", evidence)
		case results.LiveImpact, results.Aborted, results.SlowOperation:
			add("probe-stall", diagnosis.Inconclusive, diagnosis.Likely, diagnosis.Slow, "Storage probably stalls on {node}", evidence)
		case results.ToolError:
			add("probe-failed", diagnosis.Inconclusive, diagnosis.Unknown, "", "The probe failed on {node}", evidence)
		}
	}
	if p.Count == 0 {
		if len(a.Findings) == 0 {
			add("probe-failed", diagnosis.Inconclusive, diagnosis.Unknown, "", "The probe failed on {node}", "No fsync completed in "+p.Dir+".")
		}
		return a
	}
	a.Checked = fmt.Sprintf("%s: p50 %s, p99 %s, max %s", measure.Plural(p.Count, "fsync"), page.Seconds(p.Median), page.Seconds(p.P99), page.Seconds(p.Max))
	evidence := fmt.Sprintf("In %s, %s (expected: under %s).", p.Dir, a.Checked, page.Seconds(elevatedFsync))
	switch {
	case p.Median >= slowFsync:
		add("slow-fsync", diagnosis.Failing, diagnosis.Yes, diagnosis.Slow, "Storage is too slow on {node}", evidence)
	case p.Max >= stalledFsync:
		add("fsync-stall", diagnosis.Failing, diagnosis.Yes, diagnosis.Slow, "Storage stalls on {node}", evidence)
	case p.Median >= elevatedFsync:
		add("elevated-fsync", diagnosis.Warning, diagnosis.Likely, diagnosis.Slow, "Storage may be too slow on {node}", evidence)
	}
	return a
}
