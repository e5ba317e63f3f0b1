package results

import (
	"time"

	"storebench/results/measure"
)

// Plan is a check of a workload, followed by trials with multiples of it.
type Plan struct {
	Check  Run     `json:"check"`
	Trials []Trial `json:"trials,omitempty"` // in the order in which they ran
	// Incidents are those that ended the trials, such as a hang. Notes are the caveats of the search.
	Incidents []Incident `json:"incidents,omitempty"`
	Notes     []string   `json:"notes,omitempty"`
	Ended     time.Time  `json:"ended"`
	// Reserve is the free space to leave on the volume, in bytes.
	Reserve int64 `json:"reserve_bytes,omitempty"`
	// RecoverySpeed is the bytes per second that a server recovers after a crash; 0 if it was not measured.
	RecoverySpeed float64 `json:"crash_recovery_speed,omitempty"`
	// MaxRecovery is the longest crash recovery that passes, in seconds; 0 if there is no threshold.
	MaxRecovery float64 `json:"max_crash_recovery_seconds,omitempty"`
	// MachineLimit is the resource of the machine that kept the trials from going higher, if one did.
	MachineLimit measure.Resource `json:"machine_limit,omitempty"`
}

// Trial is a check with a multiple of the plan's workload. Only the steps under load ran for it. The
// rounds of the others, such as the volume's IOPS, are copies from the plan's check.
type Trial struct {
	Purpose Purpose `json:"purpose"`
	Factor  float64 `json:"factor"` // of the plan's workload
	Run     Run     `json:"run"`
}

// Purpose is why a load was run.
type Purpose string

// The purposes of a trial.
const (
	Checking   Purpose = "check"     // the full-length check of the workload as given
	Bracketing Purpose = "bracket"   // a short trial in search of the limit
	Confirming Purpose = "confirm"   // a full-length trial of the load to recommend
	OtherSync  Purpose = "sync-mode" // a short trial with another sync_interval
)
