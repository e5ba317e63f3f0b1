package compare

import (
	"cmp"
	"slices"
	"time"

	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

// Entry is what a history needs of a run. It is a few kB, unlike the run, and a worker sends it as JSON.
type Entry struct {
	ID      string    `json:"id"`
	File    string    `json:"file,omitempty"`
	Started time.Time `json:"started"`
	// Volume identifies the volume in a history: the values of its VolumeLabels, or without any its path. Unlike in
	// ByVolume, a new kernel or device does not make it another volume.
	Volume string `json:"volume"`
	// Fork is the results.Tool.NATSFork of the run.
	Fork string `json:"nats_server_fork,omitempty"`
	// Labels are those of the run, for the CSV of a trend.
	Labels map[string]string `json:"-"`
	// Verdict includes the Gate, which is nil if the run was not made for a history.
	Verdict results.Status `json:"verdict"`
	Gate    *results.Gate  `json:"gate,omitempty"`
	// Broken reports that the values may not be those of a working volume; see isBroken.
	Broken bool `json:"broken,omitempty"`
	// Disturbed and CPUContention are the results of the function CPUContention.
	Disturbed     bool      `json:"disturbed,omitempty"`
	CPUContention float64   `json:"cpu_contention"`
	Values        []Value   `json:"values"`
	Settings      []Setting `json:"settings,omitempty"`
}

// NewEntry evaluates a check that is saved in file, which may be empty.
func NewEntry(check *results.Check, file string) Entry {
	volumes := evaluate.Volumes(check)
	return entryOf(volumes, evaluate.Worst(volumes), file)
}

// entryWithoutGate is like NewEntry for a check that is not compared with its history. It also returns the verdict.
func entryWithoutGate(check *results.Check, file string) (Entry, evaluate.Verdict) {
	volumes := evaluate.Volumes(check)
	for i, v := range volumes {
		volumes[i].Run = v.Run.WithoutGate()
	}
	worst := evaluate.Worst(volumes)
	return entryOf(volumes, worst, file), worst.Verdict
}

func entryOf(volumes []evaluate.Judged, worst evaluate.Judged, file string) Entry {
	run := worst.Run
	check := run.Whole()
	lost, disturbed := CPUContention(run)
	return Entry{
		ID:            run.ID,
		File:          file,
		Started:       check.Recording().Started,
		Volume:        VolumeOf(run),
		Fork:          run.Tool.NATSFork,
		Labels:        run.Labels,
		Verdict:       worst.Verdict.Status,
		Gate:          run.Gate,
		Broken:        slices.ContainsFunc(volumes, isBroken),
		Disturbed:     disturbed,
		CPUContention: lost,
		Values:        worstValues(check.Volumes),
		Settings:      settingsOf(check.Volumes[0]), // the worst volume may be another one each night
	}
}

// VolumeOf returns the name that identifies the volume of a run over time; see Entry.Volume.
func VolumeOf(run *results.Run) string {
	return cmp.Or(labelValues(run.Labels, VolumeLabels), run.Location())
}

// isBroken reports whether the run of a volume lacks measurements or had an incident, or whether its fsyncs may
// not have reached a disk. A threshold that failed does not make the measurements less true, so it does not count.
func isBroken(volume evaluate.Judged) bool {
	v := volume.Verdict
	partial := volume.Run.StoppedEarly || v.Missing.Steps != nil || v.Missing.Metrics != nil
	breaks := func(f evaluate.Finding) bool { return f.Rule == evaluate.RuleIncident || f.AboutDurability() }
	return partial || slices.ContainsFunc(v.With(evaluate.Failed, evaluate.Inconclusive), breaks)
}

// withoutSettings returns e without the descriptions of its machine and its loads, which are most of its size.
func (e Entry) withoutSettings() Entry {
	e.Settings = nil
	e.Values = slices.Clone(e.Values)
	for i := range e.Values {
		e.Values[i].Load = ""
	}
	return e
}

// Regressed reports whether the run is worse than its baseline by the rule of the gate, even if that is unconfirmed.
func (e Entry) Regressed() bool { return e.Gate != nil && hasRegression(e.Gate.Changes) }

// Good reports whether the run may be part of a baseline.
func (e Entry) Good() bool { return !e.Broken && !e.Disturbed && !e.Regressed() }

// Value returns the value with a name, or nil if the run has not measured it.
func (e Entry) Value(name string) *Value {
	for _, v := range e.Values {
		if v.Name == name {
			return &v
		}
	}
	return nil
}
