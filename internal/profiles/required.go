package profiles

// This file has the thresholds on which the promise of a verdict rests, whatever the profile.

import (
	"slices"
	"sync"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
)

var defaultThresholds = sync.OnceValue(func() []Threshold { return decodeEmbedded(Default).Thresholds })

// ForVolume returns the thresholds of the default profile that decide whether a volume sustains w. Those of the
// test cluster are among them only if messages wait for fsyncs: otherwise the other steps predict its result.
func ForVolume(w workload.Workload) []Threshold {
	return slices.DeleteFunc(slices.Clone(defaultThresholds()), func(t Threshold) bool {
		if t.Metric == metrics.PublishAck || t.Metric == metrics.LeadersLost {
			return !t.When.Holds(w) || !w.WaitsForFsync()
		}
		return !t.When.Holds(w)
	})
}

// ForSyncedIOPS returns the threshold on the IOPS of a workload whose messages wait for fsyncs, which holds in every
// profile. The messages share their fsyncs when those get slower, so the tested volume may be fully used, and its latencies
// show whether that suffices. They show nothing about a volume with fewer IOPS, which is what untested means.
func ForSyncedIOPS(untested bool) Threshold {
	text := string(metrics.IOPSUtilization) + " < 150%"
	source := "A volume that ran the workload on far more IOPS than it sustains has used burst credits."
	if untested {
		text = string(metrics.IOPSUtilization) + " < 100%"
		source = "Every message waits for an fsync, and the latencies were measured with more IOPS than a server would have."
	}
	t, _ := ParseThreshold(text) // the text is a constant
	t.Level = LevelFail
	t.Source = source
	return t
}

// ForSharedBackend returns the threshold that is equivalent to judging one volume of a pool by the need of all servers.
func ForSharedBackend() Threshold {
	t, _ := ParseThreshold(string(metrics.BackendUtilization) + " < 100%") // the text is a constant
	t.Level = LevelFail
	return t
}

// clusterThresholds fail a cluster that does not do what a PASS promises under steady load, and warn of a server that
// would be a poor leader.
var clusterThresholds = []struct {
	level        Level
	text, source string
}{
	{LevelFail, "failed_publishes <= 0", "A publish fails after 5 s, the default timeout of JetStream clients."},
	{LevelFail, "publish_ack.max < 2s", "nats-server warns at 2 s (readLoopReport in client.go)."},
	{LevelFail, "get.max < 2s", "This is the threshold of a publish ack. Clients time out after 5 s."},
	{LevelFail, "leaders_lost <= 0", ""},
	{LevelFail, "undelivered_percent <= 2", "This is the part of the deliveries that were still missing 2 s after the load."},
	{LevelWarn, "server_silence < 4s", "After 4 s its groups elect new leaders (minElectionTimeout in raft.go)."},
	{LevelWarn, "fsync_delay.p50 < 100ms", "With 40 ms flushes, the consumers of a real cluster took 20 s to fail over."},
}

// ForCluster returns the thresholds that decide whether a running cluster sustains w.
func ForCluster(w workload.Workload) (thresholds []Threshold) {
	for _, row := range clusterThresholds {
		t, _ := ParseThreshold(row.text) // the text is a constant
		if t.Metric == metrics.Get && w.GetRate() == 0 {
			continue
		}
		t.Level = row.level
		t.Source = row.source
		thresholds = append(thresholds, t)
	}
	return thresholds
}

// Omitted returns the failure thresholds of builtin for which thresholds has none on the same statistic and in
// the same direction. Another value is the user's choice; see Loosened.
func Omitted(thresholds, builtin []Threshold) (omitted []Threshold) {
	for _, required := range builtin {
		enforces := func(t Threshold) bool { return t.Level == LevelFail && t.comparableTo(required) }
		if required.Level == LevelFail && !slices.ContainsFunc(thresholds, enforces) {
			omitted = append(omitted, required)
		}
	}
	return omitted
}
