package results

import (
	"slices"

	"storebench/profiles"
	"storebench/results/measure"
)

// Plan has what a capacity plan measured beyond the check of its workload.
type Plan struct {
	// Reserve is the free space to leave on the volume, in bytes.
	Reserve int64 `json:"reserve_bytes,omitempty"`
	// MaxRecovery is the longest crash recovery that passes, in seconds; 0 if there is no threshold.
	MaxRecovery float64 `json:"max_crash_recovery_seconds,omitempty"`
	// MachineLimit names the resource of the machine, such as CPUs, that kept the trials from going
	// higher. It is empty if none did.
	MachineLimit string  `json:"machine_limit,omitempty"`
	Trials       []Trial `json:"trials,omitempty"` // in the order in which they ran
}

// Trial is a run of the steps that load the volume, with a multiple of the plan's workload.
type Trial struct {
	Purpose  Purpose           `json:"purpose"`
	Factor   float64           `json:"factor"` // of the plan's workload
	Workload profiles.Workload `json:"workload"`
	// Thresholds are those that a check of Workload would have.
	Thresholds []profiles.Threshold `json:"thresholds"`
	Steps      []Step               `json:"steps"`
	Incidents  []Incident           `json:"incidents,omitempty"`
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

// UnderLoad reports whether the step's results depend on the size of the workload: it runs the
// workload, a failover or a cluster, or it watches those that do.
func (s Step) UnderLoad() bool {
	return s.Background || slices.ContainsFunc([]string{measure.WorkloadIOPS, measure.Restart, measure.PublishAck}, s.Expects)
}

// Load is the size of a workload that has grown or shrunk as a whole.
type Load struct {
	Factor     float64 `json:"factor"` // of the plan's workload
	Rate       float64 `json:"messages_per_second"`
	Streams    int     `json:"streams"`
	Consumers  int     `json:"consumers"`
	RaftGroups int     `json:"raft_groups"`
	Stored     int64   `json:"stored,omitempty"` // bytes
}

// NewLoad returns the size of w, which is factor times the plan's workload.
func NewLoad(w profiles.Workload, factor float64) Load {
	return Load{Factor: factor, Rate: w.Rate, Streams: w.Streams, Consumers: w.Consumers, RaftGroups: w.RaftGroups(), Stored: int64(w.Stored)}
}

// TrialResult is the evaluation of one load. Times are in seconds.
type TrialResult struct {
	Load    `json:"load"`
	Purpose Purpose `json:"purpose"`
	Seconds float64 `json:"seconds"` // for which the workload was to run
	// Partial reports that only a fraction of the load ran, because the machine is too small.
	Partial bool `json:"partial,omitempty"`
	// Status is the verdict of check, without the warnings that no load changes, such as of fsync latency,
	// and with those that CPU contention left undecided.
	Status Status `json:"status"`
	// Problems are the findings that decided Status, the most important first, and NotPassed their
	// threshold IDs or rule names.
	Problems  []Finding  `json:"-"`
	NotPassed []string   `json:"not_passed,omitempty"`
	Resources []Headroom `json:"resources,omitempty"` // the scarcest first

	BlockWrite Percentiles `json:"block_write"`
	PublishAck Percentiles `json:"publish_ack"`
	Election   Percentiles `json:"election"`
	Restart    Percentiles `json:"restart"`
}

// Reserve is the share of the highest passing load that a recommendation leaves unused, for bursts
// and for the variation between runs.
const Reserve = 0.2

// Capacity is how far a workload can grow on a volume. Every Load in it was run.
type Capacity struct {
	// Recommended is at least Reserve below Passing, and passed a full-length trial. It is nil if no
	// such trial passed, or if Blocker is set.
	Recommended *Load `json:"recommended"`
	// Blocker is a problem that no lower load solves.
	Blocker *Finding `json:"blocker,omitempty"`
	// Passing is the highest load that passed, below any that warned or failed; nil if none did.
	Passing *Load `json:"highest_passing"`
	// Limit is the lowest load that failed. If none did, it is the highest load that passed or warned,
	// and LimitAtLeast is set. It is nil if there is neither.
	Limit        *Load `json:"limit"`
	LimitAtLeast bool  `json:"limit_at_least"`
	// ExtrapolatedLimit is the msg/s at which Bottleneck would fail, if LimitAtLeast is set. It was not run.
	ExtrapolatedLimit float64 `json:"extrapolated_limit,omitempty"`
	// Bottleneck is the resource, or else the ID of the metric, that sets the limit.
	Bottleneck Resource `json:"bottleneck,omitempty"`

	Trials    []TrialResult `json:"trials"`               // in ascending order of load
	SyncModes []SyncMode    `json:"sync_modes,omitempty"` // the longest interval first

	// MaxStored is the stored bytes that pass, extrapolated, and MaxStoredBy the resource that allows
	// no more: Space or RecoveryTime. RecoverySpeed is in bytes per second. All are zero if no crash
	// recovery was measured.
	MaxStored     float64  `json:"max_stored,omitempty"`
	MaxStoredBy   Resource `json:"max_stored_by,omitempty"`
	RecoverySpeed float64  `json:"crash_recovery_speed,omitempty"`
}

// SyncMode is what a volume sustains with one sync_interval.
type SyncMode struct {
	// Interval is the time between syncs in seconds, for which a power loss can cost the acknowledged
	// messages. It is 0 with sync_interval: always.
	Interval float64 `json:"sync_interval_seconds"`
	// AtWorkload is the trial of the workload as given, and Passing the highest load that passed.
	AtWorkload TrialResult `json:"at_workload"`
	Passing    *Load       `json:"highest_passing"`
}
