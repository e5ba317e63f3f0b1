package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/report/page"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/system"
	"storebench/internal/text/units"
)

// scope returns what was tested.
func (r checkBuilder) scope() (lines page.Lines) {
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
	lines.Add("Volume", volumeLine(volume, run.DescribeVolumeType()))
	lines = append(lines, workloadSummary(run.Workload)...)
	return append(lines, natsServerOf(run).lines(settings...)...)
}

// environment describes what the scope leaves out of the workload, the volume, the host and the run.
func (r checkBuilder) environment() (lines page.Lines) {
	run := r.Run
	lines = workloadLines(run.Workload)
	if !run.ChecksCluster() {
		v := run.Volume
		lines.Add("Memory", describeMemory(run.Workload))
		lines.Add("Needed", describeDemand(r.Verdict.Demand, run.Workload))
		lines.Add("Measured", r.describeMeasuredRates())
		lines.Add("Headroom", r.describeHeadroom())
		lines.Add("Volume", withDetail(v.Path, page.JoinNonEmpty(describeFreeSpace(v), strings.Join(v.MountOptions, ","))))
		lines.Add("Durability", r.Verdict.Durability.Label()+withPrefix(": ", v.Durability.Explain()))
		lines.Add("Writeback", describeWriteback(run.Host.Writeback))
		if v.QueueKnown() {
			queue := v.WorstQueue()
			lines.Add("Queue", fmt.Sprintf("%d requests of %s, writeback throttling: %t",
				queue.QueueDepth, formatBytes(queue.MaxRequest), queue.ThrottlesWriteback))
		}
		lines.Add("Servers", describeTestCluster(run))
	}
	lines.Add("Machine", describeHost(run.Host))
	lines.Add("Run", fmt.Sprintf("%s, %s, profile %s, storebench %s",
		run.ID, formatWholeSeconds(run.Since(run.Ended)), run.Profile.ID(), run.Tool.Version))
	lines.Add("Labels", joinLabels(run.Labels))
	return lines
}

// describeMeasuredRates returns a text such as "write IOPS 3,000/s, of which 1,800/s is certain" for each rate.
func (r checkBuilder) describeMeasuredRates() string {
	var rates []string
	for _, m := range []metrics.Metric{metrics.WriteIOPS, metrics.WriteThroughput, metrics.ReadThroughput} {
		c := evaluate.CapacityOf(&r.Run.Recording, m)
		if len(c.Readings) == 0 {
			continue
		}
		text := m.Title() + " " + formatValue(c.Value, m.Unit())
		if c.AtLeast {
			text += " or more (limited by this machine)"
		}
		if c.Low < c.Value {
			text += ", of which " + formatValue(c.Low, m.Unit()) + " is certain"
		}
		rates = append(rates, text)
	}
	return strings.Join(rates, "; ")
}

// describeHost returns the platform, the CPUs and the memory.
func describeHost(h system.Host) string {
	memory := ""
	if h.Memory > 0 {
		memory = formatBytes(h.Memory) + " memory"
	}
	platform := strings.TrimSpace(h.OS + "/" + h.Arch + " " + h.Kernel)
	return page.JoinNonEmpty(h.InstanceType, platform, withDetail(units.Plural(h.CPUs, "CPU"), h.CPUModel), memory)
}

// describeTestCluster returns the server version of the test cluster, and where its peers stored data.
func describeTestCluster(run *results.Run) string {
	c := run.TestCluster
	if c == nil {
		return ""
	}
	text := "nats-server " + withDetail(c.Server, cmp.Or(c.Binary, "--nats-server"))
	embedded := c.Server == ""
	if embedded {
		text = "nats-server " + run.Tool.NATSCode() + " (embedded)"
	}
	if load := run.StepOf(metrics.PublishAck).Load; load != nil {
		text += fmt.Sprintf(", at %s with %s", formatRate(load.Rate()), units.Plural(load.ConsumerCount(), "consumer"))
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

// volumeLine returns the path, the file system, the device and any cloud volume type. A long path is truncated.
func volumeLine(v system.Volume, volumeType string) string {
	return withDetail(endOfPath(v.Path, 48), strings.Join(unique([]string{v.FileSystem, deviceName(v), volumeType}), ", "))
}

// endOfPath cuts the start off a path that has more characters than limit.
func endOfPath(path string, limit int) string {
	runes := []rune(path)
	if len(runes) <= limit {
		return path
	}
	return "…" + string(runes[len(runes)-limit:])
}

// serverVersion returns the version of nats-server that the run was evaluated for.
func serverVersion(run *results.Run) string {
	if run.ChecksCluster() {
		return run.Cluster.Version
	}
	return cmp.Or(run.Workload.Server.Version, run.Tool.NATSServer)
}

func deviceName(v system.Volume) string { return cmp.Or(v.Device.Source, v.Device.Name) }

// streamNouns name a stream of each kind.
var streamNouns = map[string]string{
	workload.KindStream:    "stream",
	workload.KindWorkQueue: "work queue",
	workload.KindInterest:  "interest stream",
	workload.KindKV:        "KV bucket",
}

// workloadSummary returns one line on the load of all stream groups together.
func workloadSummary(w workload.Workload) (lines page.Lines) {
	if len(w.Streams) == 0 {
		return nil
	}
	first := w.Streams[0]
	rate := formatRate(w.Rate())
	streams := units.Plural(w.StreamCount(), "stream")
	if len(w.Streams) < w.StreamCount() {
		streams += " in " + units.Plural(len(w.Streams), "group")
	}
	if len(w.Streams) == 1 {
		rate += " of " + formatSize(first.Size)
		streams = withDetail(units.Plural(first.Count, streamNouns[first.Kind()]), fmt.Sprint("R", first.Replicas))
	}
	parts := []string{rate, streams, units.Plural(w.ConsumerCount(), "consumer")}
	if w.GetRate() > 0 {
		parts = append(parts, formatCount(w.GetRate())+" gets/s")
	}
	switch c := w.Cluster; {
	case c == nil:
	case !slices.ContainsFunc(c.Streams, func(g workload.StreamGroup) bool { return g.Replicas < c.ClusterSize() }):
		parts = append(parts, fmt.Sprintf("on each of %d servers", c.ClusterSize()))
	default:
		parts = append(parts, fmt.Sprintf("on the busiest of %d servers (%s in all)", c.ClusterSize(), formatRate(c.Rate())))
	}
	lines.Add("Workload", strings.Join(parts, ", "))
	return lines
}

// workloadLines returns a line for each stream group, without the settings that have their defaults.
func workloadLines(w workload.Workload) (lines page.Lines) {
	name := "Workload"
	if c := w.Cluster; c != nil {
		lines.Add("Cluster", fmt.Sprintf("%d servers with %s, %s and %s in all", c.ClusterSize(),
			formatRate(c.Rate()), units.Plural(c.StreamCount(), "stream"), units.Plural(c.ConsumerCount(), "consumer")))
		name = "Busiest"
	}
	for i, g := range w.Streams {
		lines.Add(name, withScope(w.Scope(i), describeGroup(g)))
		name = "" // only the first line is labeled
	}
	return lines
}

// describeGroup returns a text such as "1,000 msg/s, 1 KiB, 4 streams (R3), 43 consumers (fan-out 1)".
func describeGroup(g workload.StreamGroup) string {
	details := fmt.Sprint("R", g.Replicas)
	if g.Async() {
		details += ", async"
	}
	if g.Config.Compression != "" {
		details += ", " + g.Config.Compression
	}
	streams := withDetail(units.Plural(g.Count, streamNouns[g.Kind()]), details)
	parts := []string{formatRate(g.Rate), formatSize(g.Size), streams}
	for _, c := range g.Consumers {
		parts = append(parts, describeConsumers(g, c))
	}
	if len(g.Consumers) == 0 {
		parts = append(parts, "0 consumers")
	}
	if keys := g.EffectiveKeys(); keys > 0 {
		parts = append(parts, units.Plural(keys, "key"))
	}
	if g.GetRate > 0 {
		parts = append(parts, formatCount(g.GetRate)+" gets/s")
	}
	if g.EraseRate > 0 {
		parts = append(parts, formatCount(g.EraseRate)+" erases/s")
	}
	if g.AtomicBatch > 0 {
		parts = append(parts, "atomic batches of "+units.Comma(int64(g.AtomicBatch)))
	}
	size, _ := g.FullSize() // 0 for streams without limits
	if size > 0 {
		parts = append(parts, formatSpace(size)+" stored")
	}
	// The size on disk is worth a mention only if it exceeds the stored size by both a tenth and 100 MiB.
	minOverhead := max(size/10, 100<<20)
	if store := g.StoreSize(); store > size+minOverhead {
		parts = append(parts, "up to "+formatSpace(store)+" on disk")
	}
	if window := g.Config.DuplicateWindow; window > 0 {
		parts = append(parts, "duplicate window "+window.String())
	}
	return strings.Join(parts, ", ")
}

// describeConsumers returns a text such as "43 consumers (fan-out 1, ack all)".
func describeConsumers(g workload.StreamGroup, c workload.ConsumerGroup) string {
	details := fmt.Sprintf("fan-out %g", c.EffectiveFanout())
	if c.Lag > 0 {
		details += ", lag " + c.Lag.String()
	}
	if c.ReplayRate > 0 {
		details += ", replay at " + formatRate(c.ReplayRate)
	}
	if c.Config == workload.Watcher() {
		return withDetail(units.Plural(c.Count, "watcher"), details)
	}
	if g.Replicated() && c.Config.Replicas > 0 {
		details += fmt.Sprintf(", R%d", c.Config.Replicas)
	}
	if c.Config.MemStorage {
		details += ", in memory"
	}
	if c.Config.AckPolicy != "" {
		details += ", ack " + c.Config.AckPolicy
	}
	return withDetail(units.Plural(c.Count, "consumer"), details)
}
