package results

import (
	"slices"
	"time"

	"storebench/internal/results/measure"
)

// Plan is a check of a workload, followed by trials with multiples of it.
type Plan struct {
	Check  Run     `json:"check"`
	Trials []Trial `json:"trials,omitempty"` // in the order in which they ran
	// OtherSync is a trial of the unscaled workload with the other sync mode, if the user requested one.
	OtherSync *Trial `json:"other_sync,omitempty"`
	// Incidents are the incidents that ended the search, such as a hang. Notes are the caveats of the search.
	Incidents []Incident `json:"incidents,omitempty"`
	Notes     []string   `json:"notes,omitempty"`
	Ended     time.Time  `json:"ended"`
	Hostname  string     `json:"hostname,omitempty"`
	// Growth is what the user expects of the workload. It affects only the report.
	Growth Growth `json:"growth,omitzero"`
	// Unfinished reports that the search ended while there were loads left to try.
	Unfinished bool `json:"unfinished,omitempty"`
	// MachineLimit is the resource of the machine that sets the highest load that a trial can run.
	MachineLimit measure.Resource `json:"machine_limit,omitempty"`
}

// CheckWithFaults returns a copy of the plan's check that also has the VolumeFaults of the trials, since those fail
// the volume at any load.
func (p *Plan) CheckWithFaults() *Run {
	run := p.Check
	run.Incidents = slices.Clone(run.Incidents)
	for _, in := range p.Incidents {
		if slices.Contains(VolumeFaults, in.Kind) {
			run.Incidents = append(run.Incidents, in)
		}
	}
	return &run
}

// Trial is a check with a multiple of the plan's workload. A trial runs only the steps under load. The rounds
// of the other steps, such as the volume's IOPS, are copies from the plan's check.
type Trial struct {
	Factor float64 `json:"factor"` // of the plan's workload
	Run    Run     `json:"run"`
}
