package compare

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// Difference is something about the environment that is not the same on both
// sides of a comparison.
type Difference struct {
	What string `json:"what"`
	Base string `json:"base"`
	New  string `json:"new"`
}

// environment are what may make runs differ besides the volume's speed, and how
// it is told of a run. Empty is unknown.
var environment = []struct {
	what string
	of   func(run *results.Run) string
	same bool // a check must have it in common with its baseline
}{
	{"file system", func(run *results.Run) string { return run.Volume.FileSystem }, false},
	{"mount options", func(run *results.Run) string { return strings.Join(run.Volume.MountOptions, ",") }, false},
	{"device", func(run *results.Run) string { return run.Volume.Device.Name }, false},
	{"persistence", func(run *results.Run) string { return string(run.Volume.Persistence.State) }, false},
	{"system", func(run *results.Run) string { return run.Host.OS + "/" + run.Host.Arch }, true},
	{"kernel", func(run *results.Run) string { return run.Host.Kernel }, false},
	{"CPUs", func(run *results.Run) string { return strconv.Itoa(run.Host.CPUs) }, true},
	{"memory", func(run *results.Run) string { return measure.Size(run.Host.Memory).Human() }, false},
	{"limits of the cgroup", func(run *results.Run) string { return cgroupLimits(run.Host) }, true},
	{"nats-server", func(run *results.Run) string { return run.Tool.NATSServer }, false},
	{"nats-server of the Raft groups", func(run *results.Run) string { return run.RaftInfo().Server }, false},
	{"further targets", func(run *results.Run) string { return strconv.Itoa(len(run.RaftInfo().Targets)) }, false},
	{"storage of the other Raft servers", func(run *results.Run) string { return peerFileSystem(run.RaftInfo()) }, false},
	{"storebench", func(run *results.Run) string { return run.Tool.Version }, false},
	{"profile", func(run *results.Run) string { return run.Profile.Name }, true},
	{"version of the profile", profileVersion, true},
	{"judging rules", rulesVersion, false},
	{"messages/s", func(run *results.Run) string { return fmt.Sprintf("%g", run.Profile.Workload.Rate) }, true},
	{"message size", func(run *results.Run) string { return run.Profile.Workload.MessageSize.String() }, true},
	{"streams", func(run *results.Run) string { return strconv.Itoa(run.Profile.Workload.Streams) }, true},
	{"consumers", func(run *results.Run) string { return strconv.Itoa(run.Profile.Workload.Consumers) }, true},
	{"replicas", func(run *results.Run) string {
		return strconv.Itoa(cmp.Or(run.Profile.Workload.Replicas, profiles.Replicas))
	}, true},
	{"Raft groups", func(run *results.Run) string { return strconv.Itoa(run.Profile.Workload.Groups) }, true},
	{"publishers", func(run *results.Run) string { return strconv.Itoa(run.Profile.Workload.Publishers) }, true},
	{"stored", func(run *results.Run) string { return run.Profile.Workload.Stored.String() }, true},
	{"sync", func(run *results.Run) string { return run.Profile.Workload.Sync }, true},
	{"cipher", func(run *results.Run) string { return run.Profile.Workload.Cipher }, true},
	{"compression", func(run *results.Run) string { return run.Profile.Workload.Compression }, true},
	{"slots", func(run *results.Run) string { return strings.Trim(fmt.Sprint(run.Slots.Judged), "[]") }, true},
	{"budget", func(run *results.Run) string { return fmt.Sprintf("%g s", run.Budget) }, false},
	{"steps left out", func(run *results.Run) string { return strings.Join(run.Skipped, ", ") }, true},
	{"labels", func(run *results.Run) string { return strings.ReplaceAll(identity(run.Labels), "\x01", " ") }, false},
}

const unknownVersion = "unknown"

// profileVersion is equal for runs that were asked for the same by profiles of one name.
func profileVersion(run *results.Run) string {
	p := run.Profile
	if p.Hash == "" {
		return unknownVersion
	}
	words := "none"
	if p.Version > 0 {
		words = strconv.Itoa(p.Version)
	}
	if p.Changed {
		words += " with changes"
	}
	return fmt.Sprintf("%s (%s)", words, p.Hash)
}

func rulesVersion(run *results.Run) string {
	if run.Rules == 0 {
		return unknownVersion
	}
	return strconv.Itoa(run.Rules)
}

// cgroupLimits is what the cgroup lets the run do; empty where it has no limit, or is not known.
func cgroupLimits(h results.Host) string {
	if h.Limits == nil {
		return ""
	}
	var words []string
	if h.Limits.CPUs > 0 {
		words = append(words, fmt.Sprintf("%.3g CPUs", h.Limits.CPUs))
	}
	if h.Limits.Memory > 0 {
		words = append(words, measure.Size(h.Limits.Memory).Human())
	}
	for _, l := range h.Limits.IO {
		words = append(words, l.String())
	}
	return strings.Join(words, ", ")
}

// peerFileSystem is the file system under the servers without a volume.
func peerFileSystem(r results.Raft) string {
	if r.Peers == nil {
		return ""
	}
	return r.Peers.FileSystem
}

// differences finds what is not the same on both sides.
func differences(base, changed []*results.Run) []Difference {
	var all []Difference
	tell := func(what string, of func(run *results.Run) string) {
		old, fresh := seenValues(base, of), seenValues(changed, of)
		if !slices.Equal(old, fresh) {
			all = append(all, Difference{what, strings.Join(old, " or "), strings.Join(fresh, " or ")})
		}
	}
	for _, s := range environment {
		tell(s.what, s.of)
	}
	for _, title := range titles(base) {
		for _, name := range parameterNames(title, base, changed) {
			tell("step "+title+", "+name, func(run *results.Run) string { return run.Step(title).Parameters[name] })
		}
	}
	return all
}

// seenValues are the different values of some runs, sorted.
func seenValues(runs []*results.Run, of func(run *results.Run) string) []string {
	seen := map[string]bool{}
	for _, run := range runs {
		if value := of(run); value != "" {
			seen[value] = true
		}
	}
	return slices.Sorted(maps.Keys(seen))
}

// titles are the steps of some runs.
func titles(runs []*results.Run) []string {
	var all []string
	for _, run := range runs {
		for _, s := range run.Steps {
			if !slices.Contains(all, s.Title()) {
				all = append(all, s.Title())
			}
		}
	}
	return all
}

// parameterNames are the parameters of a step that every run has; of one that
// some do not have there is nothing to compare.
func parameterNames(title string, sides ...[]*results.Run) []string {
	count, runs := map[string]int{}, 0
	for _, run := range slices.Concat(sides...) {
		runs++
		for _, s := range run.Steps {
			if s.Title() == title {
				for name := range s.Parameters {
					count[name]++
				}
			}
		}
	}
	maps.DeleteFunc(count, func(_ string, n int) bool { return n < runs })
	return slices.Sorted(maps.Keys(count))
}

// caveats are what a reader of one side's figures must know: a busy machine and
// runs that did not end by themselves.
func caveats(side string, runs []*results.Run) []string {
	var all []string
	for _, run := range runs {
		if run.Interrupted {
			all = append(all, fmt.Sprintf("%s: run %s was interrupted", side, run.ID))
		}
		if lost := measure.MeanLost(run.Rounds()); lost >= measure.CPULittle {
			all = append(all, fmt.Sprintf("%s: the machine of run %s was short of CPU %.0f %% of the time", side, run.ID, 100*lost))
		}
	}
	return all
}
