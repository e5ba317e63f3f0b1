package checkreport

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/report"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/system"
	"storebench/internal/text/units"
)

// scope returns what was tested.
func (r Builder) scope() (lines page.Lines) {
	run := r.Run
	if run.ChecksCluster() {
		return clusterHeader(run)
	}
	server := run.Workload.Server
	settings := []string{fmt.Sprint("I/O semaphore ", server.Semaphore)}
	if server.SyncAlways() || server.SyncInterval.Period() != workload.DefaultSyncInterval {
		settings = append(settings, "sync_interval "+server.SyncInterval.String())
	}
	if server.Encrypted() {
		settings = append(settings, "cipher "+server.Cipher)
	}
	if run.Concurrency > 1 { // the workload has its own concurrency
		settings = append(settings, fmt.Sprint("single operations timed at concurrency ", run.Concurrency))
	}
	volume := run.Volume
	volume.Path = run.VolumeName()
	lines.Add("Volume", prose.VolumeLine(volume, run.DescribeVolumeType()))
	lines = append(lines, prose.WorkloadSummary(run.Workload)...)
	return append(lines, report.NATSServerOf(run).Lines(settings...)...)
}

// environment describes what the scope leaves out of the workload, the volume, the host and the run.
func (r Builder) environment() (lines page.Lines) {
	run := r.Run
	lines = prose.WorkloadLines(run.Workload)
	if !run.ChecksCluster() {
		v := run.Volume
		lines.Add("Memory", DescribeMemory(run.Workload))
		lines.Add("Needed", describeDemand(r.Verdict.Demand, run.Workload))
		lines.Add("Measured", r.describeMeasuredRates())
		lines.Add("Headroom", r.describeHeadroom())
		lines.Add("Volume", prose.WithDetail(v.Path, page.JoinNonEmpty(describeFreeSpace(v), strings.Join(v.MountOptions, ","))))
		lines.Add("Durability", r.Verdict.Durability.Label()+prose.WithPrefix(": ", v.Durability.Explain()))
		lines.Add("Writeback", describeWriteback(run.Host.Writeback))
		if v.QueueKnown() {
			queue := v.WorstQueue()
			lines.Add("Queue", fmt.Sprintf("%d requests of %s, writeback throttling: %t",
				queue.QueueDepth, prose.FormatBytes(queue.MaxRequest), queue.ThrottlesWriteback))
		}
		lines.Add("Servers", describeTestCluster(run))
	}
	lines.Add("Machine", prose.DescribeHost(run.Host))
	lines.Add("Run", fmt.Sprintf("%s, %s, profile %s, storebench %s",
		run.ID, prose.FormatWholeSeconds(run.Since(run.Ended)), run.Profile.ID(), run.Tool.Version))
	lines.Add("Labels", prose.JoinLabels(run.Labels))
	return lines
}

// describeMeasuredRates returns a text such as "write IOPS 3,000/s, of which 1,800/s is certain" for each rate.
func (r Builder) describeMeasuredRates() string {
	var rates []string
	for _, m := range []metrics.Metric{metrics.WriteIOPS, metrics.WriteThroughput, metrics.ReadThroughput} {
		c := evaluate.CapacityOf(&r.Run.Recording, m)
		if len(c.Readings) == 0 {
			continue
		}
		text := m.Title() + " " + prose.FormatValue(c.Value, m.Unit())
		if c.AtLeast {
			text += " or more (limited by this machine)"
		}
		if c.Low < c.Value {
			text += ", of which " + prose.FormatValue(c.Low, m.Unit()) + " is certain"
		}
		rates = append(rates, text)
	}
	return strings.Join(rates, "; ")
}

// describeTestCluster returns the server version of the test cluster, and where its peers stored data.
func describeTestCluster(run *results.Run) string {
	c := run.TestCluster
	if c == nil {
		return ""
	}
	text := "nats-server " + prose.WithDetail(c.Server, cmp.Or(c.Binary, "--nats-server"))
	embedded := c.Server == ""
	if embedded {
		text = "nats-server " + run.Tool.NATSCode() + " (embedded)"
	}
	if load := run.StepOf(metrics.PublishAck).Load; load != nil {
		text += fmt.Sprintf(", at %s with %s", prose.FormatRate(load.Rate()), units.Plural(load.ConsumerCount(), "consumer"))
	}
	switch {
	case c.Peers == nil:
		return text
	case c.Peers.InMemory():
		return text + "; other servers in memory: " + c.Peers.Path
	}
	return text + "; other servers on disk: " + c.Peers.Path
}

// describeFreeSpace returns the free space of a volume, or "" if that is unknown or unlimited.
func describeFreeSpace(v system.Volume) string {
	if v.Unresponsive || v.AvailableBytes >= system.UnlimitedBytes {
		return ""
	}
	return units.FormatValue(float64(v.AvailableBytes), units.Bytes) + " " + v.FreeSpace().Available()
}

// describeWriteback lists the nonzero vm.* writeback sysctls.
func describeWriteback(settings map[string]int64) string {
	var assignments []string
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if settings[name] > 0 {
			assignments = append(assignments, fmt.Sprintf("vm.%s=%d", name, settings[name]))
		}
	}
	return strings.Join(assignments, ", ")
}

// serverVersion returns the version of nats-server that the run was evaluated for.
func serverVersion(run *results.Run) string {
	if run.ChecksCluster() {
		return run.Cluster.Version
	}
	return cmp.Or(run.Workload.Server.Version, run.Tool.NATSServer)
}
