package profiles

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// Metric is a measurement with a stable name. Reports, the JSON summary and
// --threshold refer to measurements by these names.
type Metric struct {
	ID       string    // snake_case, such as block_write
	Title    string    // row label in a report; {name} expands to that parameter of the step
	selector Threshold // the probe, probe metric and labels that it selects
}

// IDs of the metrics in a report's latency table. The first four are the filestore
// operations that every built-in profile measures.
const (
	Fsync              = "fsync"
	BlockWrite         = "block_write"
	LastChecksum       = "last_checksum"
	WriteFullState     = "write_full_state"
	WriteFullStateSync = "write_full_state_sync"
	PublishAck         = "publish_ack"
)

// IDs of the metrics that measure a volume's capacity at saturation.
const (
	WriteIOPS       = "write_iops"
	WriteThroughput = "write_throughput"
	PublishRate     = "publish_rate"
)

// IDs of other metrics that evaluation or reports refer to.
const (
	IOStall       = "io_stall" // the canary's write latency
	Backlog       = "backlog"
	CrashRecovery = "crash_recovery"
)

// metrics is in report order. A measurement takes the first entry that selects it.
var metrics = []Metric{
	metric(Fsync, "fsync", "fsync.fdatasync{step=fsync}"),
	metric(BlockWrite, "block write", "workload.store"),
	metric(LastChecksum, "lastChecksum", "last-checksum.cold{step=last-checksum}"),
	metric(WriteFullState, "WriteFullState", "full-state.alone{step=full-state-alone}"),
	metric(WriteFullStateSync, "WriteFullState in sync", "workload.full_state"),
	metric(PublishAck, "publish ack", "cluster.ack"),

	metric(Backlog, "workload backlog", "workload.backlog"),
	metric(WriteIOPS, "write IOPS", "write-iops.iops"),
	metric(WriteThroughput, "write throughput", "fsync.throughput"),
	metric(PublishRate, "max publish rate", "cluster.max_rate"),
	metric("election", "election under load, {groups} Raft groups", "failover.election"),
	metric("restart", "server restart under load", "failover.restart"),
	metric(CrashRecovery, "crash recovery of {store-size}, extrapolated", "failover.crash_recovery"),
	metric(IOStall, "I/O stall", "canary.write"),
	metric("failed_publishes", "failed publishes", "cluster.failed"),
	metric("leaders_lost", "leaders lost under load", "cluster.leaders_lost"),
	metric("cluster_startup", "cluster startup", "cluster.cluster_formed"),
	metric("leader_transfer", "leader transfer", "cluster.leaders_moved"),

	metric("periodic_sync", "periodic sync of a stream", "workload.sync"),
	metric("readloop_pause", "readloop pause", "cluster.readloop"),
	metric("replica_lag", "replica lag in entries", "cluster.lag"),
	metric("pending_entries", "pending append entries", "cluster.pending"),
	metric("meta_snapshot", "meta snapshot", "cluster.meta_snapshot"),
	metric("fsync_parallel", "fsync at concurrency {concurrency}", "fsync.fdatasync"),
	metric("store_rate", "store rate", "block-write.store{mode=closed}"),
	metric("write_full_state_sync_small", "WriteFullState in sync, one block", "full-state.during{step=full-state-outage}"),
	metric("write_full_state_sync_blocks", "WriteFullState in sync, {blocks} blocks", "full-state.during"),
	metric("last_checksum_disk", "lastChecksum disk time, {block-size}", "last-checksum.disk"),
	metric("recovery", "recovery, state {state}", "recovery.restart"),
	metric("restart_lost_messages", "messages lost in a restart", "recovery.lost_messages"),
	metric("leaders_lost_election", "leaders lost during other elections", "raft-election.leaders_lost"),
	metric("failover", "failover after a leader is killed", "raft-election.killed"),
	metric("stepdown", "failover after a leader steps down", "raft-election.stepped_down"),
	metric("catchup_time", "catch-up from an empty store", "catchup.current"),
	metric("catchup_memory", "peak server memory during catch-up", "catchup.peak"),
	metric("catchup_missing", "messages missing after catch-up", "catchup.missing"),
	metric("catchup_errors", "stalled or failed catch-ups", "catchup.errors"),
	metric("catchup_publish_ack", "publish ack during catch-up", "catchup.ack"),
}

// metric builds an entry of metrics. A selection that does not parse selects nothing,
// which TestMetrics reports.
func metric(id, title, selection string) Metric {
	f, _ := ParseKeyMetric(selection + " max")
	return Metric{ID: id, Title: title, selector: f.Selector}
}

// Metrics returns the named metrics in report order.
func Metrics() []Metric { return slices.Clone(metrics) }

// MetricOf returns the metric that s is a measurement of. A measurement without an entry
// in Metrics is named after its probe and probe metric, as in dir_sync_fsync.
func MetricOf(s Subject) Metric {
	for _, m := range metrics {
		if m.selector.Matches(s) {
			return m
		}
	}
	name := s.Probe + " " + s.Metric
	return Metric{ID: strings.NewReplacer("-", "_", " ", "_").Replace(name), Title: name, selector: Threshold{Probe: s.Probe, Metric: s.Metric}}
}

// ThresholdID returns the stable ID of a threshold on a statistic of m: fsync.p99, or
// write_throughput for a metric that is a single value.
func (m Metric) ThresholdID(stat Stat) string {
	if stat.Name == StatValue {
		return m.ID
	}
	return fmt.Sprintf("%s.%s", m.ID, stat)
}

// singleValues are the IDs of the metrics that are one number and not a distribution.
var singleValues = []string{
	Backlog, WriteIOPS, WriteThroughput, PublishRate, CrashRecovery, "failed_publishes", "leaders_lost", "readloop_pause", "replica_lag",
	"pending_entries", "restart_lost_messages", "leaders_lost_election", "catchup_memory", "catchup_missing", "catchup_errors",
}

// Override is a threshold that a user adds to a profile.
type Override struct {
	Metric    string // ID of the metric; empty in the long form, where Threshold selects the measurements
	Threshold Threshold
}

// shortThreshold matches ID[.STAT] OP VALUE.
var shortThreshold = regexp.MustCompile(`^\s*(\w+)(?:\.([\w.]+))?\s*([` + opCharacters + `].*)?$`)

// ParseOverride parses a threshold at level fail: ID.STAT<VALUE as in fsync.p99<10ms,
// ID>VALUE for a single value, or the long form of ParseThreshold. Its error is one line.
func ParseOverride(text string) (Override, error) {
	var o Override
	if m := shortThreshold.FindStringSubmatch(text); m != nil {
		id, stat := m[1], m[2]
		single := slices.Contains(singleValues, id)
		hasStat := stat != "" && stat != StatValue
		switch named := slices.ContainsFunc(metrics, func(m Metric) bool { return m.ID == id }); {
		case single && hasStat:
			return o, fmt.Errorf("%s is a single value; remove .%s", id, stat)
		case named && !single && !hasStat:
			return o, fmt.Errorf("%s needs a statistic: %[1]s.p50, .p99, .p99.9, .max, .mean or .rate", id)
		case stat == "":
			stat = StatValue
		case strings.HasPrefix(stat, "p999") && !strings.Contains(stat, "."):
			stat = "p99." + stat[len("p99"):]
		}
		o.Metric, text = id, "probe "+stat+" "+m[3] // Apply selects the measurements
	}
	var err error
	o.Threshold, err = ParseThreshold(text)
	if parseErr, ok := errors.AsType[*ThresholdError](err); ok {
		if parseErr.Hint == thresholdExample || strings.Contains(parseErr.Reason, " name") {
			parseErr.Hint = "expected METRIC.STAT<VALUE, such as fsync.p99<10ms"
		}
		return o, fmt.Errorf("%s; %s", parseErr.Reason, parseErr.Hint)
	}
	return o, err
}

// Apply returns thresholds with o in place of those on the same statistic of the same measurements,
// at any level. steps are the steps that the thresholds evaluate, with all their parameters. It is an
// error if none of them measures o.
func (o Override) Apply(thresholds []Threshold, steps []Step) ([]Threshold, error) {
	if o.Metric == "" {
		if !slices.ContainsFunc(steps, o.Threshold.MayMatch) {
			return nil, fmt.Errorf("no step measures it; expected one of %s", strings.Join(measuredIDs(steps), ", "))
		}
		return replaceThresholds(thresholds, []Threshold{o.Threshold}, func(old Threshold) ([]Threshold, bool) { return nil, maps.Equal(old.Labels, o.Threshold.Labels) }), nil
	}
	metric, own := findMetric(o.Metric, steps)
	if len(own) == 0 {
		ids := measuredIDs(steps)
		if near := Nearest(o.Metric, ids); near != "" {
			return nil, fmt.Errorf("%s is not measured (did you mean %s?); expected one of %s", o.Metric, near, strings.Join(ids, ", "))
		}
		return nil, fmt.Errorf("%s is not measured; expected one of %s", o.Metric, strings.Join(ids, ", "))
	}
	others := slices.DeleteFunc(slices.Clone(steps), func(s Step) bool {
		return slices.ContainsFunc(own, func(other Step) bool { return other.Name == s.Name })
	})
	threshold := o.Threshold
	threshold.Probe, threshold.Metric, threshold.Labels = metric.selector.Probe, metric.selector.Metric, maps.Clone(metric.selector.Labels)
	threshold.Text = threshold.String()
	added := []Threshold{threshold}
	if slices.ContainsFunc(others, threshold.MayMatch) { // an earlier metric claims some of the selection
		added = threshold.perStep(own)
	}
	// A threshold that also covers the steps of another metric stays in force for those.
	return replaceThresholds(thresholds, added, func(old Threshold) ([]Threshold, bool) {
		return old.perStep(others), slices.ContainsFunc(own, old.MayMatch)
	}), nil
}

// findMetric returns the metric with the given ID and the steps that measure it.
func findMetric(id string, steps []Step) (found Metric, measuring []Step) {
	for _, s := range steps {
		name, _ := strings.CutPrefix(id, strings.ReplaceAll(s.Probe, "-", "_")+"_")
		if i := slices.IndexFunc(metrics, func(m Metric) bool { return m.ID == id }); i >= 0 {
			name = metrics[i].selector.Metric
		}
		if m := MetricOf(Subject{Step: s.Name, Probe: s.Probe, Metric: name, Labels: s.Set}); m.ID == id {
			found, measuring = m, append(measuring, s)
		}
	}
	return found, measuring
}

// measuredIDs returns the IDs of the named metrics that steps measure.
func measuredIDs(steps []Step) []string {
	var ids []string
	for _, m := range metrics {
		if _, measuring := findMetric(m.ID, steps); len(measuring) > 0 {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// perStep returns a copy of t for each of the steps that it matches, restricted to that step.
func (t Threshold) perStep(steps []Step) []Threshold {
	var all []Threshold
	for _, s := range steps {
		if !t.MayMatch(s) || slices.ContainsFunc(all, func(have Threshold) bool { return have.Labels[stepLabel] == s.Name }) {
			continue
		}
		one := t
		one.Labels = map[string]string{}
		maps.Copy(one.Labels, t.Labels)
		one.Labels[stepLabel] = s.Name
		one.Text = one.String()
		all = append(all, one)
	}
	return all
}

// replaceThresholds returns thresholds with added, which share a statistic, in place of the thresholds on that
// statistic that overlap reports; rest is what remains of such a threshold. The added thresholds take the
// position, title and rationale of the first one replaced.
func replaceThresholds(thresholds, added []Threshold, overlap func(old Threshold) (rest []Threshold, ok bool)) []Threshold {
	var all []Threshold
	like := added[0]
	for _, old := range thresholds {
		rest, ok := overlap(old)
		sameValue := old.Probe == like.Probe && old.Metric == like.Metric && old.Stat == like.Stat
		sameDirection := old.Op.HigherIsBetter() == like.Op.HigherIsBetter()
		if !ok || !sameValue || !sameDirection {
			all = append(all, old)
			continue
		}
		for _, t := range added {
			t.Title, t.Rationale = old.Title, old.Rationale
			all = append(all, t)
		}
		all, added = append(all, rest...), nil
	}
	return append(all, added...)
}
