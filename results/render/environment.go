package render

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"storebench/internal/page"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
	"storebench/results/system"
)

// environmentLines describes the volume, host, workload and run.
func environmentLines(run *results.Run) (lines page.Lines) {
	v := run.Volume
	lines.Add("volume", v.Path+": "+describeVolume(v)+page.If(len(v.MountOptions) > 0, " (%s)", strings.Join(v.MountOptions, ",")))
	lines.Add("durability", describeDurability(v.Durability))
	lines.Add("workload", run.Profile.ID()+": "+describeWorkload(run.Profile.Workload))
	lines.Add("host", describeHost(run))
	lines.Add("writeback", describeWriteback(run.Host.Writeback))
	lines.Add("semaphore", page.If(len(run.Semaphore.Evaluated) > 0, "max_concurrent_io %s (%s)", joinInts(run.Semaphore.Evaluated), run.Semaphore.Source))
	if run.Raft != nil {
		var targets []string
		for _, v := range run.Raft.Targets {
			targets = append(targets, v.Path+": "+describeVolume(v)+"; durability: "+describeDurability(v.Durability))
		}
		lines.Add("raft", describeRaft(run.Raft))
		lines.Add("targets", strings.Join(targets, "; "))
	}
	lines.Add("run", fmt.Sprintf("%s, %.1f s of %.0f s, seed %d, storebench %s", run.ID,
		run.Ended.Sub(run.Started).Seconds(), run.MaxDuration, run.Seed, run.Tool.Version))
	lines.Add("canary", page.If(run.CanarySeconds() != 0, "%.1f s of small synchronous writes between steps", run.CanarySeconds()))
	lines.Add("start", describeStart(run))
	lines.Add("labels", joinLabels(run.Labels))
	return lines
}

// describeStart compares the start of a run with the time given by --start-at.
func describeStart(run *results.Run) string {
	switch {
	case run.StartAt.IsZero():
		return ""
	case run.Started.Before(run.StartAt):
		return "the run ended before its scheduled start, " + run.StartAt.Format(time.RFC3339)
	}
	return fmt.Sprintf("%s, %v after the scheduled start", run.Started.Format(time.RFC3339), run.Started.Sub(run.StartAt).Round(time.Millisecond))
}

// describeRaft returns the server version of the test cluster, its running time and where its peers
// stored data.
func describeRaft(r *results.Raft) string {
	text := "nats-server " + r.Server + " (--nats-server)"
	if r.Linked {
		text = "nats-server " + r.Server + " (embedded)"
	}
	text += page.If(r.Seconds > 0, ", %.1f s in total", r.Seconds)
	switch {
	case r.Peers == nil:
		return text + page.If(len(r.Targets) == 0, "; all servers are on the volume")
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
	free := measure.FormatValue(float64(v.AvailableBytes), measure.Bytes) + " " + strings.Replace(v.FreeSpace().Available(), "available", "free", 1)
	return page.JoinNonEmpty(v.FileSystem, page.If(deviceName(v) != v.FileSystem, "%s", deviceName(v)), page.If(!v.Unresponsive && v.AvailableBytes < system.UnlimitedBytes, "%s", free))
}

// describeDurability returns the durability state with its reason and source.
func describeDurability(d system.Durability) string {
	return d.State.Label() + page.If(d.Reason != "", ": %s", d.Reason) + page.If(d.Source != "", " (source: %s)", d.Source)
}

// describeWriteback lists the nonzero vm.* writeback sysctls.
func describeWriteback(settings map[string]int64) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		all = append(all, page.If(settings[name] > 0, "vm.%s=%d", name, settings[name]))
	}
	return page.JoinNonEmpty(all...)
}

// syncInterval returns the value of sync_interval in nats.conf.
func syncInterval(w profiles.Workload) string {
	if w.SyncAlways() {
		return w.Sync
	}
	return profiles.Duration(w.SyncPeriod()).String()
}

func describeHost(run *results.Run) string {
	h := run.Host
	return page.JoinNonEmpty(strings.TrimSpace(h.OS+"/"+h.Arch+" "+h.Kernel), measure.Plural(h.CPUs, "CPU"),
		page.If(h.Memory > 0, "%s memory", formatBytes(int64(h.Memory))), "nats-server "+run.Tool.NATSServer)
}

// headerLines returns the volume, workload and server settings that a report begins with.
func headerLines(r Report) page.Lines {
	run, w := r.Run, r.Run.Profile.Workload
	server := fmt.Sprintf("nats-server %s, sync_interval=%s", serverVersion(run), syncInterval(w)) +
		page.If(len(run.Semaphore.Evaluated) > 0, ", I/O semaphore %s", joinInts(run.Semaphore.Evaluated)) +
		page.If(w.Cipher != "none", ", cipher %s", w.Cipher) + page.If(w.Compression != "none", ", compression %s", w.Compression)
	return page.Lines{{Name: "Volume", Value: volumeLine(run.Volume, r.Verdict.Durability.State)}, {Name: "Workload", Value: describeWorkload(w)}, {Name: "Server", Value: server}}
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
	return cmp.Or(run.Semaphore.Version, run.Tool.NATSServer)
}

func deviceName(v system.Volume) string { return cmp.Or(v.Device.Source, v.Device.Name) }

func describeWorkload(w profiles.Workload) string {
	kind := cmp.Or(map[string]string{profiles.KindWorkQueue: "work queue", profiles.KindKV: "KV bucket"}[w.Stream.Kind()], "stream")
	return page.JoinNonEmpty(formatCount(w.Rate)+" msg/s", formatExactSize(w.MessageSize),
		fmt.Sprintf("%s (R%d)", measure.Plural(w.Streams, kind), cmp.Or(w.Replicas, profiles.DefaultReplicas)),
		measure.Plural(w.Consumers, "consumer")+page.If(w.Consumers > 0, " (fan-out %g)", w.EffectiveFanout()),
		page.If(w.Groups != (profiles.Workload{Streams: w.Streams, Consumers: w.Consumers, Replicas: w.Replicas}).RaftGroups(), "%s", measure.Plural(w.Groups, "Raft group")),
		page.If(w.Keys > 0, "%s", measure.Plural(w.Keys, "key")), page.If(w.Publishers > 0, "%s", measure.Plural(w.Publishers, "publisher")),
		page.If(w.Stored > 0, "%s stored", formatBytes(int64(w.Stored))))
}
