package results

import (
	"fmt"
	"slices"
	"strings"

	"storebench/profiles"
	"storebench/results/cause"
	"storebench/results/measure"
	"storebench/results/system"
)

// Status is the outcome of a threshold or a run. When statuses are combined the larger wins, so
// that a failure stands whatever else is unknown, and the unknown never passes. The zero value is
// Inconclusive.
type Status int

// The statuses.
const (
	Pass Status = iota - 3
	Warn
	Incomplete // of a run only: nothing failed, but steps were skipped
	Inconclusive
	Fail
)

var statusNames = []string{"pass", "warn", "incomplete", "inconclusive", "fail"}

// String returns the status in lower case.
func (s Status) String() string { return statusNames[s-Pass] }

// MarshalText implements encoding.TextMarshaler.
func (s Status) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText parses the name of a status.
func (s *Status) UnmarshalText(text []byte) error {
	i := slices.Index(statusNames, string(text))
	if i < 0 {
		return fmt.Errorf("invalid status %q; expected one of: %s", text, strings.Join(statusNames, ", "))
	}
	*s = Pass + Status(i)
	return nil
}

// ReasonCode classifies why a finding has its status.
type ReasonCode string

// The reasons of a pass and of a miss.
const (
	WithinBound ReasonCode = "within-bound"
	BeyondBound ReasonCode = "beyond-bound"
	RateDropped ReasonCode = "rate-dropped" // the median round passed, and the last one was far slower
)

// The reasons of an inconclusive threshold.
const (
	NotMeasured      ReasonCode = "no-data"
	TooFewSamples    ReasonCode = "too-few-samples"   // for a percentile
	Unfinished       ReasonCode = "unfinished"        // operations timed out before they reached the bound
	CPUContention    ReasonCode = "cpu-contention"    // a miss under CPU contention while the device was not slow
	GeneratorLimited ReasonCode = "generator-limited" // the load generator did not reach the required rate
	WarmCache        ReasonCode = "warm-cache"        // reads that had to be cold may have been cached
	MissingRounds    ReasonCode = "missing-rounds"    // some rounds did not measure the metric
	Hung             ReasonCode = "hung"              // the canary did not record the write that hung
)

// The reasons of the rules about a run as a whole.
const (
	VolumeNotDurable  ReasonCode = "not-durable"
	UnsupportedMount  ReasonCode = "unsupported-mount"
	FileSyncWithoutIO ReasonCode = "file-sync-without-io" // far fewer I/O requests than fdatasyncs
	DirSyncWithoutIO  ReasonCode = "dir-sync-without-io"  // far fewer I/O requests than directory syncs
	FileSyncTooFast   ReasonCode = "file-sync-too-fast"   // as fast as a system call alone
	DirSyncTooFast    ReasonCode = "dir-sync-too-fast"    // far faster than the fdatasync of a file
	SustainedSlowdown ReasonCode = "sustained-slowdown"
	PartialStream     ReasonCode = "partial-stream"    // not even one stream that waits for fsync ran at its full rate
	TooLittleSpace    ReasonCode = "too-little-space"  // the workload needs more than is free
	VolumeTooSmall    ReasonCode = "volume-too-small"  // the workload needs more than the whole volume
	NoLoadConfirmed   ReasonCode = "no-load-confirmed" // no full-length trial of a plan passed
)

// The reasons of the findings for incidents.
const (
	IOHang             ReasonCode = "io-hang"
	NoResponse         ReasonCode = "no-response"
	RequestRejected    ReasonCode = "rejected"
	IOError            ReasonCode = "io-error"
	StepError          ReasonCode = "step-error"
	SpaceRanOut        ReasonCode = "space-ran-out"
	SlowedLiveIO       ReasonCode = "slowed-live-io"
	RoundTimedOut      ReasonCode = "round-timed-out"
	UnmeasuredStall    ReasonCode = "unmeasured-stall"
	SlowerThanBaseline ReasonCode = "slower-than-baseline"
	BaselineUndecided  ReasonCode = "baseline-undecided"
	RunInterrupted     ReasonCode = "interrupted"
	UnknownIncident    ReasonCode = "unknown-incident"
)

// Finding is the outcome of a threshold on one measurement, or of a rule about the run.
type Finding struct {
	// ID is the stable ID of the threshold, such as fsync.p99, and Metric that of the metric
	// it was evaluated on. Both are empty for a rule about the run.
	ID        string              `json:"id,omitempty"`
	Metric    string              `json:"metric,omitempty"`
	Name      string              `json:"name"`            // the threshold's text, or the rule's name
	Title     string              `json:"title,omitempty"` // displayed in place of Name
	Topic     string              `json:"topic,omitempty"` // the server feature that it concerns, such as elections
	Threshold *profiles.Threshold `json:"threshold,omitempty"`
	Status    Status              `json:"status"`
	// Code classifies the deciding reason of the status of a threshold or a run rule.
	Code ReasonCode `json:"reason_code,omitempty"`
	// Undecided reports that a longer run or an idle machine might decide the threshold. An
	// inconclusive threshold at level warn is undecided and has status Warn, its worst outcome.
	Undecided bool `json:"undecided,omitempty"`
	// Contended marks a warn-level threshold that only CPU contention left undecided. It is no
	// evidence against the volume, and does not affect the verdict.
	Contended bool `json:"cpu_contention,omitempty"`
	// NoData reports that the run ended before the metric was measured.
	NoData   bool              `json:"no_data,omitempty"`
	Step     string            `json:"step,omitempty"` // its title
	Labels   map[string]string `json:"labels,omitempty"`
	Load     string            `json:"load,omitempty"` // description of the load
	Unit     measure.Unit      `json:"unit,omitempty"`
	IsMemory bool              `json:"of_memory,omitempty"` // the metric is server memory, independent of the volume
	Observed *float64          `json:"observed,omitempty"`  // base unit
	// AtLeast reports that Observed is a lower bound, because operations timed out or the load
	// generator limited a rate.
	AtLeast bool `json:"at_least,omitempty"`
	// Margin is the factor between Observed and the threshold; below 1 the threshold is violated.
	Margin *float64 `json:"margin,omitempty"`
	// MeasuredSeconds is the total duration of the measured rounds.
	MeasuredSeconds float64      `json:"measured_seconds,omitempty"`
	Cause           *cause.Cause `json:"cause,omitempty"`
	// Fix is a fix specific to this finding. See Advice.
	Fix string `json:"fix,omitempty"`
	// Log holds nats-server log lines from the same time, the most severe first.
	Log []string `json:"log,omitempty"`
	// Reasons explain the status: first the deciding reason, then supporting evidence, and last
	// what could decide an undecided finding.
	Reasons []string `json:"reasons"`
	// Impact is the impact on NATS.
	Impact string `json:"impact,omitempty"`
}

// Reason returns all reasons on one line.
func (f Finding) Reason() string { return strings.Join(f.Reasons, "; ") }

// StatusText returns the status for display, marking an undecided warning as such.
func (f Finding) StatusText() string {
	if f.Status == Warn && f.Undecided {
		return "warn, inconclusive"
	}
	return f.Status.String()
}

// Warned reports whether the finding is a warning that is not merely undecided.
func (f Finding) Warned() bool { return f.Status == Warn && !f.Undecided }

// Verdict is the result of a run, with all findings.
type Verdict struct {
	Status Status `json:"status"`
	// Durability is that of the volume, or suspect if the measurements suggest a no-op fsync.
	Durability system.Durability `json:"durability"`
	// NoopSyncTested reports that fsyncs could be compared with the I/O requests that they caused.
	NoopSyncTested bool `json:"noop_fsync_tested"`
	// Demand is nil if no step ran the workload, or the volume hung.
	Demand *Demand `json:"demand,omitempty"`
	// Headroom is that of the scarcest resource. Unless that is already short, it is nil if a
	// resource was not measured or the workload missed a threshold. Resources has all that were measured, the scarcest first.
	Headroom  *Headroom  `json:"headroom,omitempty"`
	Resources []Headroom `json:"resources,omitempty"`
	Findings  []Finding  `json:"findings"`
	// Informative findings affect neither the status nor the exit code. They are the same
	// thresholds at the semaphore sizes of other server versions.
	Informative []Finding `json:"informative,omitempty"`
	// Skipped lists the thresholds that were not evaluated.
	Skipped []string `json:"skipped,omitempty"`
	// OtherMetrics are the titled metrics without a threshold, other than those of the latency table.
	OtherMetrics []MetricValue `json:"other_metrics,omitempty"`
	// Capacity is set for a plan.
	Capacity *Capacity `json:"capacity,omitempty"`
	// ChangePoint is set if the volume got slower and stayed so.
	ChangePoint *ChangePoint `json:"change_point,omitempty"`
}

// Measured returns the status of the steps that ran, ignoring any that were skipped. Without an
// evaluated threshold a run cannot pass, except by the rule of a benchmark.
func (v Verdict) Measured() Status {
	status, evaluated := Pass, false
	for _, f := range v.Findings {
		if f.Contended {
			continue
		}
		status = max(status, f.Status)
		evaluated = evaluated || f.Threshold != nil || f.Name == RuleAllCells
	}
	if !evaluated {
		return max(status, Inconclusive)
	}
	return status
}

// MetricValue is a statistic of a metric over all its rounds.
type MetricValue struct {
	ID    string       `json:"id"` // as a threshold would have it, such as meta_snapshot.max
	Title string       `json:"title"`
	Value float64      `json:"value"` // base unit
	Unit  measure.Unit `json:"unit"`
	// AtLeast reports that Value is a lower bound, because operations timed out.
	AtLeast bool `json:"at_least,omitempty"`
}

// ChangePoint is the time from which a volume stayed slower until the end of the run.
type ChangePoint struct {
	At     float64 `json:"at_seconds"` // since the start of the run
	Step   string  `json:"step"`       // title of the step whose latency rose most
	Metric string  `json:"metric"`
	Before float64 `json:"before_seconds"` // median latency
	After  float64 `json:"after_seconds"`
	// Traffic is the device's I/O until then, which estimates the size of a burst credit.
	// It is nil if unknown.
	Traffic *Traffic `json:"traffic,omitempty"`
}

// Names of the findings about the run as a whole that other packages look for.
const (
	RuleAllCells    = "all cells measured"
	RuleDurable     = "volume is durable"
	RuleSupported   = "file system is supported"
	RuleNoopSync    = "fsync reaches storage"
	RuleSpace       = "enough space for the workload"
	RuleBaseline    = "no regression from baseline"
	RuleInterrupted = "run not interrupted"
)

// AboutDurability reports whether the finding concerns data safety and not performance.
func (f Finding) AboutDurability() bool {
	return f.Name == RuleDurable || f.Name == RuleSupported || f.Name == RuleNoopSync
}

// SlowerThanBaseline reports whether only the comparison with the baseline failed.
func (v Verdict) SlowerThanBaseline() bool {
	other := func(f Finding) bool { return f.Status == Fail && f.Name != RuleBaseline }
	return v.Status == Fail && !slices.ContainsFunc(v.Findings, other)
}
