package render

import (
	"fmt"
	"slices"
	"strings"

	"storebench/results"
	"storebench/results/measure"
	"storebench/results/system"
)

// runNotes returns the notes that the summary shows if it has space.
func runNotes(run *results.Run) (notes []string) {
	if p := run.Volume.Persistence; p.State == system.PersistenceTested {
		notes = append(notes, "durability "+persistence(p))
	}
	if run.Volume.Thin() {
		notes = append(notes, "thin volume: without the discard option, what this run wrote stays allocated in the pool until fstrim")
	}
	return append(notes, run.Notes...)
}

// notes are the caveats of a run, each once.
func notes(r Report) []string {
	run, notes := r.Run, []string(nil)
	tell := func(note string) {
		if !slices.Contains(notes, note) {
			notes = append(notes, note)
		}
	}
	for _, note := range slices.Concat(runNotes(run), run.Volume.Notes) {
		if !strings.Contains(run.Volume.Persistence.How, note) { // which is told with the volume
			tell(note)
		}
	}
	if run.Raft != nil {
		for _, v := range run.Raft.Targets {
			for _, note := range v.Notes {
				tell(v.Path + ": " + note)
			}
		}
	}
	for _, note := range slices.Concat(warnings(run), outOfTime(r)) {
		tell(note)
	}
	for _, t := range r.Verdict.FirstTouch {
		tell(t.Step + ", " + t.Metric + ": " + firstTouch(t))
	}
	if !run.HasPressure() {
		tell("this system has no pressure figures (PSI), so a busy machine is known only by how busy its CPUs are; on Linux the kernel parameter psi=1 turns them on")
	}
	return notes
}

// warnings are those of the measurements, with their steps.
func warnings(run *results.Run) []string {
	var all []stepsWords
	for step, m := range run.Measurements() {
		for _, warning := range m.Warnings {
			all = addWords(all, warning, step.Title())
		}
	}
	return joined(run, all)
}

// stepsWords is something to be said of some steps.
type stepsWords struct {
	words string
	steps []string
}

// addWords adds a step to those that the same is said of.
func addWords(all []stepsWords, words, step string) []stepsWords {
	i := slices.IndexFunc(all, func(s stepsWords) bool { return s.words == words })
	if i < 0 {
		return append(all, stepsWords{words, []string{step}})
	}
	if !slices.Contains(all[i].steps, step) {
		all[i].steps = append(all[i].steps, step)
	}
	return all
}

// joined is a line for each thing to be said. Of several cells of a benchmark it says how many.
func joined(run *results.Run, all []stepsWords) []string {
	var lines []string
	for _, s := range all {
		steps := strings.Join(s.steps, ", ")
		if n := len(s.steps); run.Kind() != results.Check && n > 1 {
			steps = measure.Plural(n, "cell")
		}
		lines = append(lines, steps+": "+s.words)
	}
	return lines
}

// outOfTime names the steps that met the end of the budget, with the rounds that they had;
// usually how many there are is enough.
func outOfTime(r Report) []string {
	run, steps, all := r.Run, map[string]bool{}, []stepsWords(nil)
	for _, in := range run.Incidents {
		if in.Kind == results.OutOfTime {
			all, steps[in.Step] = addWords(all, in.Detail, in.Step), true
		}
	}
	if r.Detail != Full && run.Kind() == results.Check && len(all) > 1 {
		return []string{fmt.Sprintf("%s had fewer rounds than planned: the budget of %.0f s ended (--verbose lists them)", measure.Plural(len(steps), "step"), run.MaxDuration)}
	}
	return joined(run, all)
}
