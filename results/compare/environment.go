package compare

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// Difference is a setting or a property of the environment in which the runs differ.
type Difference struct {
	Setting string `json:"setting"`
	// Values has, for each value, the candidates that have a run with it.
	Values map[string][]string `json:"values"`
}

// setting is something other than the volume's speed that can make runs differ.
type setting struct {
	name string
	// essential settings must match between a check and its baseline. A ranking reports only
	// these, because its volumes are expected to differ in the others.
	essential bool
	value     func(*results.Run) any
}

// get returns the setting's value in run as text.
func (s setting) get(run *results.Run) string { return cmp.Or(fmt.Sprint(s.value(run)), "none") }

// settings are compared between runs, to report differences and to validate a baseline.
var settings = []setting{
	{"file system", false, func(r *results.Run) any { return r.Volume.FileSystem }},
	{"mount options", false, func(r *results.Run) any { return strings.Join(r.Volume.MountOptions, ",") }},
	{"device", false, func(r *results.Run) any { return r.Volume.Device.Name }},
	{"durability", false, func(r *results.Run) any { return r.Volume.Durability.State }},
	{"platform", true, func(r *results.Run) any { return r.Host.OS + "/" + r.Host.Arch }},
	{"kernel", false, func(r *results.Run) any { return r.Host.Kernel }},
	{"CPU count", true, func(r *results.Run) any { return r.Host.CPUs }},
	{"memory", false, func(r *results.Run) any { return measure.Size(r.Host.Memory).Human() }},
	{"cgroup limit", true, cgroupLimits},
	{"nats-server", false, func(r *results.Run) any { return r.Tool.NATSServer }},
	{"test cluster nats-server", false, func(r *results.Run) any { return r.RaftInfo().Server }},
	{"test cluster peer storage", false, peerFileSystem},
	{"storebench", false, func(r *results.Run) any { return r.Tool.Version }},
	{"profile", true, func(r *results.Run) any { return r.Profile.Name }},
	{"profile version", true, func(r *results.Run) any { return r.Profile.Version }},
	{"--rate", true, func(r *results.Run) any { return r.Profile.Workload.Rate }},
	{"--size", true, func(r *results.Run) any { return r.Profile.Workload.MessageSize }},
	{"--streams", true, func(r *results.Run) any { return r.Profile.Workload.Streams }},
	{"--consumers", true, func(r *results.Run) any { return r.Profile.Workload.Consumers }},
	{"--replicas", true, func(r *results.Run) any { return cmp.Or(r.Profile.Workload.Replicas, profiles.DefaultReplicas) }},
	{"--stored", true, func(r *results.Run) any { return r.Profile.Workload.Stored }},
	{"--fanout", true, func(r *results.Run) any { return cmp.Or(r.Profile.Workload.Fanout, 1) }},
	{"--keys", true, func(r *results.Run) any { return r.Profile.Workload.EffectiveKeys() }},
	{"--erase-rate", true, func(r *results.Run) any { return r.Profile.Workload.EraseRate }},
	{"--atomic-batch", true, func(r *results.Run) any { return r.Profile.Workload.AtomicBatch }},
	{"--kind or --stream-config", true, func(r *results.Run) any { return asJSON(r.Profile.Workload.Stream) }},
	{"--consumer-config", true, func(r *results.Run) any { return asJSON(r.Profile.Workload.Consumer) }},
	{"--sync", true, func(r *results.Run) any { return r.Profile.Workload.SyncText() }},
	{"--cipher", true, func(r *results.Run) any { return r.Profile.Workload.Cipher }},
	{"--compression", true, func(r *results.Run) any { return r.Profile.Workload.Compression }},
	{"--io-semaphore", true, func(r *results.Run) any { return strings.Trim(fmt.Sprint(r.Semaphore.Evaluated), "[]") }},
	{"--duration", false, func(r *results.Run) any { return fmt.Sprintf("%gs", r.MaxDuration) }},
	{"--skip", true, func(r *results.Run) any { return strings.Join(r.Skipped, ",") }},
}

// asJSON formats stream or consumer settings, omitting those at their defaults.
func asJSON(config any) string {
	text, _ := json.Marshal(config) // strings and integers only
	return string(text)
}

// cgroupLimits formats the CPU, memory and I/O limits of a run's cgroup.
func cgroupLimits(run *results.Run) any {
	limits := run.Host.Limits
	if limits == nil {
		return ""
	}
	var items []string
	if limits.CPUs > 0 {
		items = append(items, fmt.Sprintf("%.3g CPUs", limits.CPUs))
	}
	if limits.Memory > 0 {
		items = append(items, measure.Size(limits.Memory).Human())
	}
	for _, l := range limits.IO {
		items = append(items, l.String())
	}
	return strings.Join(items, ", ")
}

// peerFileSystem returns the file system of the test cluster's other servers.
func peerFileSystem(run *results.Run) any {
	if peers := run.RaftInfo().Peers; peers != nil {
		return peers.FileSystem
	}
	return ""
}

// stepParameters returns a setting for each step parameter that all runs have. Those of a step
// that measures a compared metric are essential, unless a run adapts them to its volume.
func stepParameters(runs []*results.Run) (all []setting) {
	for _, step := range runs[0].Steps {
		compared := slices.ContainsFunc(volumeMetrics, func(x metric) bool {
			return slices.ContainsFunc(step.Metrics, func(m measure.Metric) bool { return m.ID == x.id })
		})
		for _, name := range slices.Sorted(maps.Keys(step.Parameters)) {
			adapted := name == "wrap" || name == "max-bytes" // on a thin pool
			value := func(r *results.Run) any { return r.Step(step.Title()).Parameters[name] }
			if !slices.ContainsFunc(runs, func(r *results.Run) bool { return value(r) == "" }) {
				all = append(all, setting{step.Title() + "." + name, compared && !adapted, value})
			}
		}
	}
	return all
}

// differences returns the essential settings in which the runs of groups differ, or all such
// settings if detailed is set.
func differences(groups []Group, detailed bool) (all []Difference) {
	candidates := settings
	if runs := allRuns(groups); detailed && len(runs) > 0 {
		candidates = slices.Concat(settings, stepParameters(runs))
	}
	for _, s := range candidates {
		values := map[string][]string{}
		for _, g := range groups {
			for _, value := range distinctValues(allRuns([]Group{g}), s.get) {
				values[value] = append(values[value], g.Name)
			}
		}
		if len(values) > 1 && (detailed || s.essential) {
			all = append(all, Difference{s.name, values})
		}
	}
	return all
}
