package render

import (
	"fmt"
	"slices"
	"strings"

	"storebench/results"
	"storebench/results/measure"
)

// runNotes returns the notes that the summary shows if it has space.
func runNotes(run *results.Run) (notes []string) {
	if run.Volume.ThinPool != nil && run.Volume.ThinPool.FreeBytes != nil { // otherwise the runner has warned
		notes = append(notes, "thin volume: without the discard mount option, blocks written by this run stay allocated in the pool until fstrim")
	}
	return append(notes, run.Notes...)
}

// notes returns the caveats of a run, without duplicates.
func notes(r Report) []string {
	run := r.Run
	notes := slices.DeleteFunc(slices.Concat(runNotes(run), run.Volume.Notes), func(note string) bool {
		return strings.Contains(run.Volume.Durability.Reason, note) // already shown with the volume
	})
	var warnings []stepNote
	for _, step := range slices.Concat(run.Steps, confirmingSteps(run)) {
		for _, m := range step.Measurements {
			for _, warning := range m.Warnings {
				warnings = append(warnings, stepNote{step.Title(), warning})
			}
		}
	}
	notes = slices.Concat(notes, mergeStepNotes(run, warnings), timeLimitNotes(r))
	if !run.HasPressure() && run.Cluster == nil {
		notes = append(notes, "pressure stall information (PSI) is unavailable, so contention is inferred from CPU utilization; on Linux, enable it with the kernel parameter psi=1")
	}
	return unique(notes)
}

// confirmingSteps returns the steps of a plan's last full-length trial, which is that of the recommended load.
func confirmingSteps(run *results.Run) (steps []results.Step) {
	if run.Plan == nil {
		return nil
	}
	for _, t := range run.Plan.Trials {
		if t.Purpose == results.Confirming {
			steps = t.Steps
		}
	}
	return steps
}

// stepNote is a note that applies to one step.
type stepNote struct{ step, text string }

// mergeStepNotes returns a line per distinct text with its steps. For a benchmark it only counts them.
func mergeStepNotes(run *results.Run, notes []stepNote) (lines []string) {
	for _, group := range results.GroupBy(unique(notes), func(n stepNote) string { return n.text }) {
		var steps []string
		for _, n := range group {
			steps = append(steps, n.step)
		}
		if run.Kind() == results.Benchmarking && len(steps) > 1 {
			steps = []string{measure.Plural(len(steps), "cell")}
		}
		lines = append(lines, strings.Join(steps, ", ")+": "+group[0].text)
	}
	return lines
}

// timeLimitNotes lists the steps that the time limit cut short, or counts them in a default report.
func timeLimitNotes(r Report) []string {
	var notes []stepNote
	steps := map[string]bool{}
	for _, in := range r.Run.Incidents {
		if in.Kind == results.OutOfTime {
			notes, steps[in.Step] = append(notes, stepNote{in.Step, in.Detail}), true
		}
	}
	lines := mergeStepNotes(r.Run, notes)
	if r.Detail != Full && r.Run.Kind() == results.Check && len(lines) > 1 {
		return []string{fmt.Sprintf("%s had fewer rounds than planned: the time limit of %.0f s was reached (see --verbose)", measure.Plural(len(steps), "step"), r.Run.MaxDuration)}
	}
	return lines
}

// unique returns the first occurrence of each element, in order, without zero values.
func unique[T comparable](all []T) []T {
	var zero T
	seen := map[T]bool{zero: true}
	return slices.DeleteFunc(append([]T{}, all...), func(x T) bool {
		duplicate := seen[x]
		seen[x] = true
		return duplicate
	})
}
