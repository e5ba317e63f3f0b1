package compare

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"storebench/results"
	"storebench/results/measure"
)

// location is a label that says where a run's volume is.
type location struct {
	label string
	of    func(run *results.Run) string
}

// locations are for runs whose volumes no label tells apart. The document has no host name.
var locations = []location{
	{"labels", func(run *results.Run) string { // others than those that were asked for
		return cmp.Or(strings.Join(results.LabelPairs(run.Labels), " "), "none")
	}},
	{"path", func(run *results.Run) string { return run.Volume.Path }},
	{"device", func(run *results.Run) string {
		device := run.Volume.Device
		source := strings.TrimSuffix(device.Source, "/dev/"+device.Name) // the same name again
		return strings.Join(strings.Fields(run.Volume.FileSystem+" "+device.Name+" "+source), " ")
	}},
	{"host", func(run *results.Run) string {
		h := run.Host
		return fmt.Sprintf("%s/%s %s, %s, %s", h.OS, h.Arch, h.Kernel, measure.Counted(h.CPUs, "CPU"), measure.Size(h.Memory).Human())
	}},
}

// located gives runs that have none of the labels in by labels that say where their volume is.
// It returns all runs, by with the labels that came to it, and a note on what was done. Where
// no run has any of by and others would tell the volumes apart, the user should name those:
// nothing is done then.
func located(runs []*results.Run, by []string) (all []*results.Run, names []string, note string) {
	isBare := func(run *results.Run) bool {
		return !slices.ContainsFunc(by, func(label string) bool { return run.Labels[label] != "" })
	}
	bare := slices.DeleteFunc(slices.Clone(runs), func(run *results.Run) bool { return !isBare(run) })
	if len(bare) == 0 || len(bare) == len(runs) && len(differing(runs)) > 0 {
		return runs, by, ""
	}
	names, used := slices.Clone(by), []location(nil)
	for _, p := range locations {
		if p.label != "path" && len(seenValues(bare, p.of)) < 2 {
			continue
		}
		used = append(used, p)
		if !slices.Contains(names, p.label) {
			names = append(names, p.label)
		}
	}
	for _, run := range runs {
		if isBare(run) {
			run = withLocation(run, used)
		}
		all = append(all, run)
	}
	return all, names, fmt.Sprintf("%s without the labels %s: path, device and host tell their volumes apart, so those of equal machines may count as one, and that of a changed machine as two; %s",
		measure.Counted(len(bare), "run"), strings.Join(by, ", "), howToLabel)
}

// howToLabel is what to do about runs whose volumes are not told apart.
const howToLabel = "label runs with check --label class=gp3 --label node=a"

// withLocation is the run with labels that say where its volume is.
func withLocation(run *results.Run, locations []location) *results.Run {
	labels := map[string]string{}
	maps.Copy(labels, run.Labels)
	for _, p := range locations {
		labels[p.label] = p.of(run)
	}
	other := *run
	other.Labels = labels
	return &other
}

// differing are the labels of which some runs have different values.
func differing(runs []*results.Run) []string {
	names := map[string]bool{}
	for _, run := range runs {
		for name := range run.Labels {
			names[name] = true
		}
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(names)), func(name string) bool {
		return len(seenValues(runs, func(run *results.Run) string { return run.Labels[name] })) < 2
	})
}
