package results

import (
	"fmt"
	"slices"
	"strings"

	"storebench/profiles"
	"storebench/results/cause"
	"storebench/results/measure"
)

// Status is how a limit or a run ended. The larger one decides: a failure stands whatever else
// is unknown, and what is unknown cannot pass. The zero value is Inconclusive.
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

// String is the status in lower case, as the run document and reports have it.
func (s Status) String() string { return statusNames[s-Pass] }

// MarshalText writes the status by its name.
func (s Status) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText reads the status by its name.
func (s *Status) UnmarshalText(text []byte) error {
	i := slices.Index(statusNames, string(text))
	if i < 0 {
		return fmt.Errorf("status %q is none of %s", text, strings.Join(statusNames, ", "))
	}
	*s = Pass + Status(i)
	return nil
}

// Finding is a limit compared with one measurement, or a rule about the run.
type Finding struct {
	// ID is the stable ID of the threshold, such as fsync.p99, and Metric that of the metric
	// it was evaluated on (see profiles.Metrics). Both are empty for a rule about the run.
	ID        string              `json:"id,omitempty"`
	Metric    string              `json:"metric,omitempty"`
	Name      string              `json:"name"`            // the limit's text, or the rule's name
	Title     string              `json:"title,omitempty"` // what a person reads in the name's place
	Topic     string              `json:"topic,omitempty"` // what of a server it is about, such as elections
	Threshold *profiles.Threshold `json:"limit,omitempty"`
	Status    Status              `json:"status"`
	// Undecided says that there was data, and not enough of it: another look could
	// decide. A limit at level warn that is undecided is a warning, the worst that it
	// could have become, whether too little data or the machine's own trouble left it so.
	Undecided bool `json:"undecided,omitempty"`
	// NoData says that the run ended before anything was measured for the limit.
	NoData   bool              `json:"no_data,omitempty"`
	Step     string            `json:"step,omitempty"` // its title
	Labels   map[string]string `json:"labels,omitempty"`
	Load     string            `json:"asked,omitempty"` // the workload that the figure was found at
	Unit     measure.Unit      `json:"unit,omitempty"`
	OfMemory bool              `json:"of_memory,omitempty"` // of servers: the volume has no part in it
	Observed *float64          `json:"observed,omitempty"`  // base unit
	// AtLeast says that the observed value is a lower bound: it was cut.
	AtLeast bool `json:"at_least,omitempty"`
	// Excluded reports that samples taken under CPU contention were left out of Observed.
	Excluded bool `json:"excluded,omitempty"`
	// Low and High are the interval of the observed value (97.5 % a side).
	Low  *float64 `json:"low,omitempty"`
	High *float64 `json:"high,omitempty"`
	// Headroom is how far the observed value is from the bound, as a factor; under 1 the
	// limit is not met.
	Headroom *float64 `json:"headroom,omitempty"`
	// Measured is for how many seconds the volume was looked at.
	Measured float64 `json:"measured_seconds,omitempty"`
	// Watched says that the volume was looked at all of the time, and not only while steps measured.
	Watched bool `json:"watched,omitempty"`
	// Effective is the number of independent operations that the confidence
	// rests on; it is 0 for statistics over rounds.
	Effective float64      `json:"effective,omitempty"`
	Cause     *cause.Cause `json:"cause,omitempty"`
	// Confounders names the rules that changed the result of the comparison, in order.
	Confounders []string `json:"confounders,omitempty"`
	// Change is a fix specific to this finding. See Advice.
	Change string `json:"change,omitempty"`
	// Log are lines that nats-servers logged meanwhile, the gravest first.
	Log []string `json:"log,omitempty"`
	// Reasons say why the status is what it is: first what decided, then what stands
	// behind it, and last what could decide it where it is undecided.
	Reasons []string `json:"reasons"`
	// Meaning is what it means for NATS.
	Meaning string `json:"meaning,omitempty"`
}

// Reason is all reasons in one line.
func (f Finding) Reason() string { return strings.Join(f.Reasons, "; ") }

// Word is the finding's status, and whether it is undecided where the status does not say
// so.
func (f Finding) Word() string {
	if f.Status == Warn && f.Undecided {
		return "warn, inconclusive"
	}
	return f.Status.String()
}

// Warned says whether the finding is a warning because its limit is not met, and not
// because it is undecided.
func (f Finding) Warned() bool { return f.Status == Warn && !f.Undecided }

// Verdict is the result of a run, with all findings.
type Verdict struct {
	Status Status `json:"status"`
	// Headroom is that of the Tightest finding; nil where there is none.
	Headroom *float64  `json:"headroom,omitempty"`
	Findings []Finding `json:"findings"`
	// Informative findings change neither the status nor the exit code: the
	// same limits at the slots of servers that the run is not about.
	Informative []Finding `json:"informative,omitempty"`
	// Skipped are the limits that were not judged.
	Skipped []string `json:"skipped,omitempty"`
	// KeyMetrics are the profile's figures: what the volume carries, in plain numbers.
	KeyMetrics []KeyMetric `json:"carries,omitempty"`
	// Saturation is what the volume gives at most, where a plan searched for a rate.
	Saturation *Saturation `json:"saturation,omitempty"`
	// Requirements are what the run's workload asks of a disk, as far as it was counted.
	Requirements *Requirements `json:"needs,omitempty"`
	// FirstTouch is what was slower in the first round than later. It changes no
	// status.
	FirstTouch []FirstTouch `json:"first_touch,omitempty"`
	// ChangePoint is set if the volume got slower and stayed so.
	ChangePoint *ChangePoint `json:"change_point,omitempty"`
}

// Tightest is the limit that says in one number how far the volume is from the verdict fail, or
// beyond it: of those at level fail the one with the least headroom. It is nil where no number
// says that: nothing was measured, the verdict is undecided, a limit that was not judged may be
// tighter, or more than a limit is broken.
func (v Verdict) Tightest() *Finding {
	if v.Status == Inconclusive || v.Status == Incomplete {
		return nil
	}
	var edge *Finding
	for i := range v.Findings {
		f := &v.Findings[i]
		switch {
		case f.Threshold == nil && f.Status == Fail, f.Planned():
			return nil
		case f.Threshold == nil, f.Threshold.Level != profiles.LevelFail, f.Headroom == nil, v.Status == Fail && f.Status != Fail:
		case edge == nil || *f.Headroom < *edge.Headroom:
			edge = f
		}
	}
	return edge
}

// Measured returns the status of the steps that ran, ignoring any that were skipped.
func (v Verdict) Measured() Status { return worst(v.Findings) }

// worst is the verdict of findings. Where no limit was held against anything
// there is nothing to pass by; a benchmark and a count have rules of their own.
func worst(findings []Finding) Status {
	worst, judged := Pass, false
	for _, f := range findings {
		worst = max(worst, f.Status)
		judged = judged || f.Threshold != nil || f.Name == RuleAllCells || f.Name == RuleCounted
	}
	if !judged {
		return max(worst, Inconclusive)
	}
	return worst
}

// KeyMetric is what a volume carries, in one number.
type KeyMetric struct {
	Title string       `json:"title"`
	Value float64      `json:"value"` // base unit
	Unit  measure.Unit `json:"unit"`
	// AtLeast says that the value is a lower bound: operations were given up.
	AtLeast  bool     `json:"at_least,omitempty"`
	Required *float64 `json:"asked,omitempty"` // by the workload, or the bound of a limit; absent where there is neither
}

// ChangePoint is the time from which a volume stayed slower until the end of the run.
type ChangePoint struct {
	At     float64 `json:"at_seconds"` // since the start of the run
	Step   string  `json:"step"`       // title of the step whose latency rose most
	Metric string  `json:"metric"`
	Before float64 `json:"before_seconds"` // median latency
	After  float64 `json:"after_seconds"`
	// Spent is the device's I/O until then, which estimates the size of a burst credit.
	// It is nil if unknown.
	Spent *Traffic `json:"spent,omitempty"`
}

// FirstTouch is a measurement whose first round was slower than the later ones by
// more than their noise, as on a new cloud volume or a thin one, whose blocks are
// slow when they are touched for the first time. Later rounds lie mostly on
// blocks that the file system has given out before.
type FirstTouch struct {
	Step   string `json:"step"` // its title
	Metric string `json:"metric"`
	// First and Later are medians in seconds: of the first round, and the
	// geometric mean of the later ones.
	First float64 `json:"first_seconds"`
	Later float64 `json:"later_seconds"`
	// Most is up to where another later round would lie, in seconds.
	Most float64 `json:"later_most_seconds"`
}

// Names of the findings about the run as a whole that other packages look for.
const (
	RuleAllCells    = "every cell was measured"
	RuleCounted     = "the workload was counted"
	RuleNoopSync    = "the volume may not persist"
	RuleBaseline    = "no worse than the baseline"
	RuleInterrupted = "the run was not interrupted"
)

// GrowingBacklog is the confounder of a threshold that was met while the backlog grew.
const GrowingBacklog = "growing backlog"

// DoubtsDurability says whether the finding is that the volume may not persist data, which says nothing of its speed.
func (f Finding) DoubtsDurability() bool { return f.Name == RuleNoopSync }

// SlowerThanBaseline says whether nothing fails but the comparison with the baseline.
func (v Verdict) SlowerThanBaseline() bool {
	other := func(f Finding) bool { return f.Status == Fail && f.Name != RuleBaseline }
	return v.Status == Fail && !slices.ContainsFunc(v.Findings, other)
}
