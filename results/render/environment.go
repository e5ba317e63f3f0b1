package render

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"storebench/internal/page"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
	"storebench/results/system"
)

// environmentLines describes the volume, host, workload and run.
func environmentLines(run *results.Run) (lines page.Lines) {
	v := run.Volume
	if run.Cluster != nil {
		return page.Lines{{Name: "client", Value: describeHost(run)}, {Name: "run", Value: page.JoinNonEmpty(run.ID, "storebench "+run.Tool.Version, joinLabels(run.Labels))}}
	}
	lines.Add("volume", withDetail(v.Path+": "+describeVolume(v), strings.Join(v.MountOptions, ",")))
	lines.Add("durability", describeDurability(v.Durability))
	lines.Add("workload", run.Profile.ID()+": "+describeWorkload(run.Profile.Workload))
	lines.Add("host", describeHost(run))
	lines.Add("writeback", describeWriteback(run.Host.Writeback))
	if len(run.Semaphore.Evaluated) > 0 {
		lines.Add("semaphore", fmt.Sprintf("max_concurrent_io %s (%s)", joinInts(run.Semaphore.Evaluated), run.Semaphore.Source))
	}
	if run.Raft != nil {
		lines.Add("raft", describeRaft(run.Raft))
	}
	lines.Add("run", fmt.Sprintf("%s, %.1f s of %.0f s, storebench %s", run.ID,
		run.Ended.Sub(run.Started).Seconds(), run.MaxDuration, run.Tool.Version))
	if seconds := run.CanarySeconds(); seconds != 0 {
		lines.Add("canary", fmt.Sprintf("%.1f s of small synchronous writes between steps", seconds))
	}
	lines.Add("labels", joinLabels(run.Labels))
	return lines
}

// describeRaft returns the server version of the test cluster, its running time and where its peers
// stored data.
func describeRaft(r *results.Raft) string {
	text := "nats-server " + r.Server + " (--nats-server)"
	if r.Linked {
		text = "nats-server " + r.Server + " (embedded)"
	}
	if r.Seconds > 0 {
		text += fmt.Sprintf(", %.1f s in total", r.Seconds)
	}
	switch {
	case r.Peers == nil:
		return text
	case r.Peers.InMemory():
		return text + "; other servers in memory: " + r.Peers.Path
	}
	return text + "; other servers on disk: " + r.Peers.Path
}

// describeVolume returns the file system, device and free space.
func describeVolume(v system.Volume) string {
	if v.FileSystem == "" {
		return "unknown file system"
	}
	facts := []string{v.FileSystem}
	if device := deviceName(v); device != v.FileSystem {
		facts = append(facts, device)
	}
	if !v.Unresponsive && v.AvailableBytes < system.UnlimitedBytes {
		free := measure.FormatValue(float64(v.AvailableBytes), measure.Bytes) + " " + strings.Replace(v.FreeSpace().Available(), "available", "free", 1)
		facts = append(facts, free)
	}
	return page.JoinNonEmpty(facts...)
}

// describeDurability returns the durability state with its reason and source.
func describeDurability(d system.Durability) string {
	text := d.State.Label()
	if d.Reason != "" {
		text += ": " + d.Reason
	}
	if d.Source != "" {
		text += fmt.Sprintf(" (source: %s)", d.Source)
	}
	return text
}

// describeWriteback lists the nonzero vm.* writeback sysctls.
func describeWriteback(settings map[string]int64) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if settings[name] > 0 {
			all = append(all, fmt.Sprintf("vm.%s=%d", name, settings[name]))
		}
	}
	return strings.Join(all, ", ")
}

func describeHost(run *results.Run) string {
	h := run.Host
	var memory string
	if h.Memory > 0 {
		memory = formatBytes(int64(h.Memory)) + " memory"
	}
	return page.JoinNonEmpty(strings.TrimSpace(h.OS+"/"+h.Arch+" "+h.Kernel), measure.Plural(h.CPUs, "CPU"), memory, "nats-server "+run.Tool.NATSServer)
}

// headerLines returns the volume, workload and server settings that a report begins with.
func headerLines(r Report) page.Lines {
	run, w := r.Run, r.Run.Profile.Workload
	if run.Cluster != nil {
		return clusterHeader(r)
	}
	server := fmt.Sprintf("nats-server %s, sync_interval=%s", serverVersion(run), w.SyncText())
	if len(run.Semaphore.Evaluated) > 0 {
		server += ", I/O semaphore " + joinInts(run.Semaphore.Evaluated)
	}
	if w.Cipher != "none" {
		server += ", cipher " + w.Cipher
	}
	if w.Compression != "none" {
		server += ", compression " + w.Compression
	}
	lines := page.Lines{{Name: "Volume", Value: volumeLine(run.Volume, r.Verdict.Durability.State)}, {Name: "Workload", Value: describeWorkload(w)}, {Name: "Server", Value: server}}
	lines.Add("Demand", describeDemand(r.Verdict.Demand))
	return lines
}

// volumeLine returns the path, file system, device, free space and durability. A long path is truncated.
func volumeLine(v system.Volume, durability system.DurabilityState) string {
	const maxPath = 48
	path := []rune(v.Path)
	if len(path) > maxPath {
		path = append([]rune("…"), path[len(path)-maxPath:]...)
	}
	return fmt.Sprintf("%s (%s, durability: %s)", string(path), describeVolume(v), durability.Label())
}

// serverVersion returns the version of nats-server that the run was evaluated for.
func serverVersion(run *results.Run) string {
	if run.Cluster != nil {
		return run.Cluster.Version
	}
	return cmp.Or(run.Semaphore.Version, run.Tool.NATSServer)
}

func deviceName(v system.Volume) string { return cmp.Or(v.Device.Source, v.Device.Name) }

// streamNouns name a stream of each kind.
var streamNouns = map[string]string{
	profiles.KindStream: "stream", profiles.KindWorkQueue: "work queue", profiles.KindInterest: "interest stream", profiles.KindKV: "KV bucket",
}

// describeWorkload returns the workload in one line, without the settings that have their defaults.
func describeWorkload(w profiles.Workload) string {
	parts := []string{formatCount(w.Rate) + " msg/s", measure.FormatParameter(w.MessageSize.String()), describeStreams(w), describeConsumers(w)}
	if keys := w.EffectiveKeys(); keys > 0 {
		parts = append(parts, measure.Plural(keys, "key"))
	}
	if w.EraseRate > 0 {
		parts = append(parts, formatCount(w.EraseRate)+" erases/s")
	}
	if w.AtomicBatch > 0 {
		parts = append(parts, "atomic batches of "+measure.Comma(int64(w.AtomicBatch)))
	}
	if w.Stored > 0 {
		parts = append(parts, formatBytes(int64(w.Stored))+" stored")
	}
	return strings.Join(parts, ", ")
}

// describeStreams returns a text such as "4 work queues (R1, async)".
func describeStreams(w profiles.Workload) string {
	details := fmt.Sprintf("R%d", cmp.Or(w.Replicas, profiles.DefaultReplicas))
	if w.Async() {
		details += ", async"
	}
	return fmt.Sprintf("%s (%s)", measure.Plural(w.Streams, streamNouns[w.Stream.Kind()]), details)
}

// describeConsumers returns a text such as "43 consumers (fan-out 1, ack all)".
func describeConsumers(w profiles.Workload) string {
	details := fmt.Sprintf("fan-out %g", w.EffectiveFanout())
	switch {
	case w.Consumers == 0:
		return "0 consumers"
	case w.Consumer == profiles.Watcher():
		return fmt.Sprintf("%s (%s)", measure.Plural(w.Consumers, "watcher"), details)
	}
	if w.Replicated() && w.Consumer.Replicas > 0 {
		details += fmt.Sprintf(", R%d", w.Consumer.Replicas)
	}
	if w.Consumer.MemStorage {
		details += ", in memory"
	}
	if policy := cmp.Or(w.Consumer.AckPolicy, profiles.AckExplicit); policy != profiles.AckExplicit {
		details += ", ack " + policy
	}
	return fmt.Sprintf("%s (%s)", measure.Plural(w.Consumers, "consumer"), details)
}
