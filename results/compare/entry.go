package compare

import (
	"cmp"
	"time"

	"storebench/results"
	"storebench/results/evaluate"
)

// Entry is what a history needs of a run. It is a few kB, unlike the run.
type Entry struct {
	ID      string    `json:"id"`
	File    string    `json:"file,omitempty"`
	Started time.Time `json:"started"`
	// Volume identifies the volume in a history: the values of its VolumeLabels, or without any its path. Unlike in
	// ByVolume, a new kernel or device does not make it another volume.
	Volume string `json:"volume"`
	// Verdict includes the Gate, which is nil if the run was not made for a history.
	Verdict results.Status `json:"verdict"`
	Gate    *results.Gate  `json:"gate,omitempty"`
	// Undecided reports that a threshold at level warn was neither passed nor missed.
	Undecided bool `json:"undecided,omitempty"`
	// Disturbed and CPUContention are the results of the function CPUContention.
	Disturbed     bool      `json:"disturbed,omitempty"`
	CPUContention float64   `json:"cpu_contention"`
	Values        []Value   `json:"values"`
	Settings      []Setting `json:"settings,omitempty"`
}

// NewEntry evaluates a run that is saved in file, which may be empty.
func NewEntry(run *results.Run, file string) Entry { return entryOf(run, evaluate.Run(run), file) }

func entryOf(run *results.Run, v evaluate.Verdict, file string) Entry {
	lost, disturbed := CPUContention(run)
	return Entry{
		ID:            run.ID,
		File:          file,
		Started:       run.Started,
		Volume:        cmp.Or(labelValues(run.Labels, VolumeLabels), run.Volume.Path),
		Verdict:       v.Status,
		Gate:          run.Gate,
		Undecided:     len(v.With(evaluate.Undecided)) > 0,
		Disturbed:     disturbed,
		CPUContention: lost,
		Values:        valuesOf(run, v),
		Settings:      settingsOf(run),
	}
}

// Regressed reports whether the run is worse than its baseline by the rule of the gate, even if that is unconfirmed.
func (e Entry) Regressed() bool { return e.Gate != nil && hasRegression(e.Gate.Changes) }

// Good reports whether the run may be part of a baseline.
func (e Entry) Good() bool {
	return e.Verdict <= results.Warn && !e.Undecided && !e.Disturbed && !e.Regressed()
}

// Value returns the value with a name, or nil if the run has not measured it.
func (e Entry) Value(name string) *Value {
	for _, v := range e.Values {
		if v.Name == name {
			return &v
		}
	}
	return nil
}
