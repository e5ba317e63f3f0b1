package compare

import (
	"cmp"
	"fmt"
	"slices"

	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
)

// BaselineRuns is the number of good runs in a baseline: a week of nights.
const BaselineRuns = 7

// History is the earlier runs of any number of volumes. Its methods do not change it.
type History struct {
	// Threshold is the user's fraction by which a metric may be worse; 0.2 is 20%. It is nil for the default rule.
	Threshold *float64
	// Unreadable has the names of the files that were left out.
	Unreadable []string

	entries []Entry // by date
	volumes map[string]*volumeHistory
}

// volumeHistory is what the baselines of one volume need of its runs.
type volumeHistory struct {
	count  int
	latest Entry
	// machines has the runs on each kind of machine, by machineKey.
	machines map[string]machineHistory
}

// machineHistory is the runs of one volume on one kind of machine.
type machineHistory struct {
	count int
	good  []Entry // by date
}

func machineKey(e Entry) string { return fmt.Sprint(machineOf(e)) }

// NewHistory returns the history of entries, which may be in any order. Of several copies of a run, the one with the
// worst verdict counts.
func NewHistory(entries []Entry) *History {
	entries = slices.Clone(entries)
	slices.SortStableFunc(entries, func(a, b Entry) int {
		return cmp.Or(a.Started.Compare(b.Started), cmp.Compare(a.ID, b.ID), cmp.Compare(b.Verdict, a.Verdict))
	})
	entries = slices.CompactFunc(entries, func(a, b Entry) bool { return a.ID == b.ID })
	h := &History{volumes: map[string]*volumeHistory{}}
	for _, e := range entries {
		h.add(e)
	}
	return h
}

// add appends the next run. It compares the run with those before it, because the run's own gate may be missing, or
// may have had another baseline. A regressed run never becomes a baseline.
func (h *History) add(e Entry) {
	var threshold *float64
	if e.Gate != nil {
		threshold = e.Gate.Threshold
	}
	gate := h.compare(e, threshold)
	e.Gate = cmp.Or(e.Gate, gate)
	h.entries = append(h.entries, e)

	volume := h.volumes[e.Volume]
	if volume == nil {
		volume = &volumeHistory{machines: map[string]machineHistory{}}
		h.volumes[e.Volume] = volume
	}
	volume.count++
	volume.latest = e
	machine := volume.machines[machineKey(e)]
	machine.count++
	if e.Good() && !hasRegression(gate.Changes) {
		machine.good = append(machine.good, e)
	}
	volume.machines[machineKey(e)] = machine
}

// Apply sets run.Gate, unless the run was interrupted, and reports whether the check should measure once more: a
// regression needs confirmation, and CPU contention may have caused or hidden one. first is the run for which Apply
// last returned true, or nil. A run that fails by itself is final.
func (h *History) Apply(check, first *results.Check) (repeat bool) {
	if check.Recording().HasIncident(results.Interrupted) {
		return false
	}
	e := NewEntry(check, "")
	gate := h.compare(e, h.Threshold)
	check.SetGate(gate)
	if first != nil {
		confirm(gate, e, first)
		return false
	}
	return e.Verdict != results.Fail && (hasRegression(gate.Changes) || e.Disturbed)
}

// compare returns the gate of a single run, whose verdict does not include one. threshold is as in History.
func (h *History) compare(e Entry, threshold *float64) *results.Gate {
	good, baseline := h.baselineOf(e)
	gate := &results.Gate{
		Status: results.Pass, Threshold: threshold, Baseline: baseline, Unreadable: h.Unreadable,
		Changes: changesOverTime(good, e.Values, threshold),
	}
	gate.NotCompared = notCompared(e.Values, gate.Changes)
	switch {
	case !hasRegression(gate.Changes):
	case e.Verdict == results.Fail:
		gate.Status = results.Fail
	default:
		gate.Status = results.Inconclusive
	}
	return gate
}

// baselineOf returns the good earlier runs of the same volume and kind of machine as e, by date, and their description.
func (h *History) baselineOf(e Entry) (good []Entry, b results.Baseline) {
	volume := h.volumes[e.Volume]
	if volume == nil {
		return nil, b
	}
	machine := volume.machines[machineKey(e)]
	b = results.Baseline{Earlier: volume.count, Comparable: machine.count, Good: len(machine.good)}
	switch {
	case b.Good > 0:
		latest := machine.good[b.Good-1]
		b.Latest = latest.Started
		b.Changed = changedSettings(latest.Settings, e.Settings)
	case b.Comparable == 0:
		b.Changed = changedSettings(machineOf(volume.latest), machineOf(e))
	}
	return machine.good, b
}

// changesOverTime compares each value with the latest good runs that have it. A slow decay moves that baseline along,
// so a value that has regressed only from the first good runs is compared with those.
func changesOverTime(good []Entry, values []Value, threshold *float64) (changes []results.Change) {
	for _, v := range values {
		latest := samplesOf(slices.Backward(good), v, BaselineRuns)
		if latest == nil {
			continue
		}
		first := samplesOf(slices.All(good), v, BaselineRuns)
		change := changeOf(v, measure.Median(latest), threshold)
		decay := changeOf(v, measure.Median(first), threshold)
		if decay.Outcome == results.Regressed && change.Outcome != results.Regressed {
			change = decay
			change.Initial = true
		}
		changes = append(changes, change)
	}
	return changes
}

// indexOfChange returns the position of the change with a name, or -1.
func indexOfChange(changes []results.Change, name string) int {
	return slices.IndexFunc(changes, func(c results.Change) bool { return c.Name == name })
}

// confirm completes the gate of a second run. A regression is confirmed if both runs show it in the same metric, and
// CPU contention disturbed at most one of them. It stays open if the second run did not compare that metric, as on
// another kind of node. A warning of the first run stands, as it would in a check that does not repeat.
func confirm(gate *results.Gate, second Entry, firstRun *results.Check) {
	first, verdict := entryWithoutGate(firstRun, "")
	gate.FirstRun = &results.FirstRun{
		ID: first.ID, Verdict: first.Verdict, Disturbed: first.Disturbed, CPUContention: first.CPUContention,
		Changes: firstRun.Gate().Changes,
	}
	var repeated, unanswered bool
	for _, regression := range results.ChangesWith(firstRun.Gate().Changes, results.Regressed) {
		i := indexOfChange(gate.Changes, regression.Name)
		unanswered = unanswered || i < 0
		repeated = repeated || i >= 0 && gate.Changes[i].Outcome == results.Regressed
	}
	bothDisturbed := first.Disturbed && second.Disturbed
	switch {
	case repeated && !bothDisturbed:
		gate.Status = results.Fail
	case unanswered:
		gate.Status = max(gate.Status, results.Inconclusive)
	case len(verdict.With(evaluate.Warned)) > 0:
		gate.Status = max(gate.Status, results.Warn)
	}
}
