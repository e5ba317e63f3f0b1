// Package results defines the result file: the measurements of a run, the types of its
// verdict, and how it is read and written. The packages below it evaluate, compare and
// render results; they need only the file, so they work on any machine.
package results

import (
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"storebench/profiles"
	"storebench/results/measure"
	"storebench/results/system"
)

// Schema is the version of the run document. A reader refuses any other.
const Schema = 2

// Rules is the version of the judging rules. It is raised by a change after which some run may get
// another verdict or headroom, so that who compares quoted figures knows. What a profile asks has a
// version of its own.
const Rules = 10

// Run is the document that a check, a benchmark or a plan writes: all that was measured, and
// what must be known to read it. The verdict is derived from it by evaluate.Run.
type Run struct {
	Schema int `json:"schema"`
	// Rules is the version of the judging rules by which the verdict in the document was found; 0
	// is unknown, as in documents from before there were versions.
	Rules       int               `json:"judging_rules,omitempty"`
	Tool        Tool              `json:"tool"`
	ID          string            `json:"id"`
	StartAt     time.Time         `json:"start_at,omitzero"` // the moment asked for (--start-at)
	Started     time.Time         `json:"started"`
	Ended       time.Time         `json:"ended"`
	Seed        uint64            `json:"seed"`
	Labels      map[string]string `json:"labels,omitempty"` // the user's own
	Host        Host              `json:"host"`
	Volume      system.Volume     `json:"volume"`
	Profile     profiles.Profile  `json:"profile"` // as in force
	MaxDuration float64           `json:"budget_seconds"`
	Steps       []Step            `json:"steps"`             // with what each measured
	Skipped     []string          `json:"skipped,omitempty"` // steps that the user left out
	// NotApplicable are steps that did not run, since the workload does next to nothing of what they measure.
	NotApplicable []string  `json:"needless,omitempty"`
	Semaphore     Semaphore `json:"slots"`
	Raft          *Raft     `json:"raft,omitempty"`   // set where a step runs a Raft group
	Bench         *Bench    `json:"bench,omitempty"`  // set if the run is a benchmark
	Plan          *Plan     `json:"plan,omitempty"`   // set where it is a plan
	Needs         bool      `json:"needs,omitempty"`  // it counts what its workload asks of a disk, and judges no volume
	Wanted        string    `json:"wanted,omitempty"` // the workload that a plan was asked about, in words
	// Extrapolated is what of the workload is too large to be measured; nil where nothing is.
	Extrapolated *Dimension `json:"extrapolated,omitempty"`
	Incidents    []Incident `json:"incidents,omitempty"`
	Notes        []string   `json:"notes,omitempty"` // caveats of the whole run
	Interrupted  bool       `json:"interrupted,omitempty"`
	// Traffic is what the volume's device did until then, after each round of a steady
	// profile; nil where the device is not seen.
	Traffic []Traffic `json:"traffic,omitempty"`
}

// Traffic is what a device has done since the run began, for all who use it.
type Traffic struct {
	At         float64 `json:"at_seconds"` // of the run
	Operations uint64  `json:"operations"` // reads and writes that ended
	Bytes      uint64  `json:"bytes"`      // read and written
}

// Kind is what a run was made for.
type Kind int

// The kinds of run.
const (
	Check        Kind = iota // judges a volume
	Benchmarking             // measures latency over a matrix of parameters
	Planning                 // finds how much a volume carries
	Counting                 // tells what a workload asks of a disk
)

// Kind is the run's.
func (run *Run) Kind() Kind {
	switch {
	case run.Bench != nil:
		return Benchmarking
	case run.Plan != nil:
		return Planning
	case run.Needs:
		return Counting
	}
	return Check
}

// Tool says which program made a run.
type Tool struct {
	Name       string `json:"name"`
	Version    string `json:"version"`
	NATSServer string `json:"nats_server"`
	Go         string `json:"go"`
}

// Host is the machine that a run was made on.
type Host struct {
	OS     string `json:"os"`
	Arch   string `json:"arch"`
	Kernel string `json:"kernel,omitempty"`
	CPUs   int    `json:"cpus"`
	Memory int64  `json:"memory_bytes,omitempty"`
	// Limits are those of the run's own cgroups, as they were at its start.
	Limits *system.Limits `json:"limits,omitempty"`
	Clock  *system.Clock  `json:"clock,omitempty"`
}

// Semaphore says whose max_concurrent_io the run is judged at.
type Semaphore struct {
	Evaluated []int  `json:"judged"`
	Source    string `json:"source"` // how they are known
	// Version is the nats-server that the user named; empty for the one that is linked in.
	Version string `json:"nats_server,omitempty"`
}

// Raft says what the servers of a run's Raft groups were, where those stood that
// were not on the volume, and what they took.
type Raft struct {
	Server  string          `json:"nats_server"`       // its version
	Linked  bool            `json:"linked,omitempty"`  // it is the tool's own
	Targets []system.Volume `json:"targets,omitempty"` // further volumes, each under one server
	Peers   *system.Volume  `json:"peers,omitempty"`   // under the servers without a volume: in memory, where there is one
	// Seconds is how long Raft groups lived in all: in each round from the start of
	// the three servers until all was measured. A round that gave no answer is not
	// in it.
	Seconds float64 `json:"seconds,omitempty"`
}

// Step is a step of the run with all its parameters in force, and what it measured.
type Step struct {
	Name            string            `json:"name"`
	Probe           string            `json:"probe"`
	Variant         string            `json:"variant,omitempty"` // what distinguishes it from other variants
	Labels          map[string]string `json:"labels,omitempty"`  // the parameters that the profile or the user set
	Parameters      map[string]string `json:"parameters"`
	Topic           string            `json:"topic,omitempty"` // what of a server it is about, such as elections
	Load            string            `json:"asked,omitempty"` // the parameters that matter, in words
	Raft            bool              `json:"raft,omitempty"`  // it runs a Raft group
	Loop            measure.Loop      `json:"loop,omitempty"`
	Semaphore       int               `json:"slots,omitempty"`          // I/O slots (max_concurrent_io); 0 where it has no such parameter
	Writers         int               `json:"writers,omitempty"`        // at once; 0 where it has no such parameter
	Shared          bool              `json:"shared_flushes,omitempty"` // messages that come at once share a flush
	ActiveConsumers int               `json:"busy_consumers,omitempty"` // so many write their states in it
	Informative     bool              `json:"informative,omitempty"`
	Background      bool              `json:"beside,omitempty"` // it ran beside the rounds of all others
	Note            string            `json:"note,omitempty"`   // whose slots these are
	Rounds          int               `json:"rounds"`           // as planned; an extension may double them
	Extended        bool              `json:"extended,omitempty"`
	Duration        time.Duration     `json:"duration_ns"`
	Warmup          time.Duration     `json:"warmup_ns,omitempty"`
	// Peak is the largest resident memory of a worker of this step.
	Peak int64 `json:"peak_memory_bytes,omitempty"`
	// Measurements are in the order in which its probe told them first; there are none
	// where no round got so far.
	Measurements []measure.Measurement `json:"measurements,omitempty"`
}

// Title is the step's name with its variant; it is unique in a run.
func (s Step) Title() string {
	if s.Variant == "" {
		return s.Name
	}
	return s.Name + " " + s.Variant
}

// LabelsOf are all labels of one of the step's measurements: the step's own, and what the
// probe tells apart. Two runs are compared by them.
func (s Step) LabelsOf(m measure.Measurement) map[string]string {
	labels := map[string]string{}
	maps.Copy(labels, s.Labels)
	maps.Copy(labels, m.Labels)
	return labels
}

// Subject is one of the step's measurements as a limit sees it: it may name any parameter.
func (s Step) Subject(m measure.Measurement) profiles.Subject {
	labels := map[string]string{}
	maps.Copy(labels, s.Parameters)
	maps.Copy(labels, s.LabelsOf(m))
	return profiles.Subject{Step: s.Name, Probe: s.Probe, Metric: m.Metric, Labels: labels}
}

// RoundsMeasured is how many rounds the step had. A metric may be absent from some: the drain of
// a storm that was cut, for one.
func (s Step) RoundsMeasured() (most int) {
	for _, m := range s.Measurements {
		most = max(most, len(m.Rounds))
	}
	return most
}

// Measurements are those of all steps, each with its step, in the order of the profile.
func (run *Run) Measurements() iter.Seq2[Step, measure.Measurement] {
	return func(yield func(Step, measure.Measurement) bool) {
		for _, s := range run.Steps {
			for _, m := range s.Measurements {
				if !yield(s, m) {
					return
				}
			}
		}
	}
}

// Watched is for how many seconds steps looked at the volume beside the rounds of all others.
func (run *Run) Watched() (all float64) {
	for step, m := range run.Measurements() {
		if step.Background {
			all += measure.Elapsed(m.Rounds)
		}
	}
	return all
}

// Measured are the steps that measured something.
func (run *Run) Measured() []Step {
	return slices.DeleteFunc(slices.Clone(run.Steps), func(s Step) bool { return len(s.Measurements) == 0 })
}

// Step is the step with that title; one without a name where there is none.
func (run *Run) Step(title string) Step {
	for _, s := range run.Steps {
		if s.Title() == title {
			return s
		}
	}
	return Step{}
}

// Rounds are those of all steps.
func (run *Run) Rounds() (all []measure.Round) {
	for _, m := range run.Measurements() {
		all = append(all, m.Rounds...)
	}
	return all
}

// Volumes are those that a step writes to: with a Raft group, further targets too.
func (run *Run) Volumes(step Step) []system.Volume {
	all := []system.Volume{run.Volume}
	if step.Raft {
		all = append(all, run.RaftInfo().Targets...)
	}
	return all
}

// Devices are the names of the block devices below volumes, empty where one is not known.
func Devices(volumes []system.Volume) []string {
	var names []string
	for _, v := range volumes {
		if !slices.Contains(names, v.Device.Name) {
			names = append(names, v.Device.Name)
		}
	}
	return names
}

func FileSystems(volumes []system.Volume) []string {
	var names []string
	for _, v := range volumes {
		names = append(names, v.FileSystem)
	}
	return names
}

// IncidentKind is what went wrong in a run.
type IncidentKind string

// The kinds of incidents.
const (
	Stalled     IncidentKind = "stalled"     // the volume gave no answer within a round's deadline
	VolumeError IncidentKind = "error"       // the volume answered with an I/O error, or crashed a server
	ToolError   IncidentKind = "tool-error"  // something else failed; says nothing of the volume
	Full        IncidentKind = "reserve"     // the reserve of free space was reached, or a write found none
	LiveImpact  IncidentKind = "live-data"   // the canary's fsyncs slowed down beside live data
	Interrupted IncidentKind = "interrupted" // the user ended the run
	OutOfTime   IncidentKind = "out-of-time" // the budget ended before all rounds were run
	Aborted     IncidentKind = "cut"         // a round was ended with writes in flight
	Waited      IncidentKind = "waited"      // a volume took seconds for what no step measures
	Regressed   IncidentKind = "regression"  // it is slower than its baseline
	Uncompared  IncidentKind = "baseline"    // whether it is slower than its baseline is undecided
)

// Incident is something that went wrong, with the step that met it.
type Incident struct {
	Kind   IncidentKind `json:"kind"`
	Step   string       `json:"step,omitempty"`  // its title
	Round  int          `json:"round,omitempty"` // from 1
	At     time.Time    `json:"at"`
	Detail string       `json:"detail"`
	Target string       `json:"target,omitempty"` // the further volume that it is of
	Frozen bool         `json:"frozen,omitempty"` // the kernel told that the file system was
}

// SkippedSteps returns the names of the steps that count toward the verdict and did not run.
func (run *Run) SkippedSteps() []string {
	return slices.DeleteFunc(slices.Clone(run.Skipped), func(name string) bool {
		return slices.ContainsFunc(run.Profile.Steps, func(s profiles.Step) bool { return s.Name == name && s.Informative })
	})
}

// MayMeasure says whether a step could measure what a limit is judged by. Informative ones
// cannot: no limit is judged by them.
func (s Step) MayMeasure(limit *profiles.Threshold) bool {
	return !s.Informative && limit.MayMatch(profiles.Step{Name: s.Name, Probe: s.Probe, Set: s.Parameters})
}

// RaftInfo is what is known of the run's Raft groups; empty where it has none.
func (run *Run) RaftInfo() Raft {
	if run.Raft == nil {
		return Raft{}
	}
	return *run.Raft
}

// Metric returns a step's measurement of a metric, or nil.
func (s Step) Metric(name string) *measure.Measurement {
	i := slices.IndexFunc(s.Measurements, func(m measure.Measurement) bool { return m.Metric == name })
	if i < 0 || name == "" {
		return nil
	}
	return &s.Measurements[i]
}

// RoundsOf returns the rounds in which the step measured a metric.
func (s Step) RoundsOf(metric string) []measure.Round {
	if m := s.Metric(metric); m != nil {
		return m.Rounds
	}
	return nil
}

// Same says whether two steps measured the same thing.
func (s Step) Same(other Step) bool {
	return s.Title() == other.Title() && s.Probe == other.Probe && maps.Equal(s.Labels, other.Labels)
}

// Fill puts the step's parameters into a title.
func (s Step) Fill(title string) string {
	return profiles.Fill(title, func(name string) (string, bool) {
		value, has := s.Parameters[name]
		return measure.FormatParameter(value), has
	})
}

// Window is the run with those rounds alone that began within some of its seconds.
func (run *Run) Window(from, to float64) *Run {
	part := *run
	part.Steps = nil
	for _, s := range run.Steps {
		all := s.Measurements
		s.Measurements = nil
		for _, m := range all {
			rounds := m.Rounds
			m.Rounds = nil
			for _, r := range rounds {
				if at := r.Start.Sub(run.Started).Seconds(); from <= at && at < to {
					m.Rounds = append(m.Rounds, r)
				}
			}
			if len(m.Rounds) > 0 {
				s.Measurements = append(s.Measurements, m)
			}
		}
		part.Steps = append(part.Steps, s)
	}
	return &part
}

// HasPressure says whether the kernel told how long tasks waited for CPUs, memory and I/O (PSI).
func (run *Run) HasPressure() bool {
	return run.Observed(func(c measure.Context) bool { return c.Pressure != nil })
}

// Observed says whether something is known of the machine in every round with latencies.
func (run *Run) Observed(is func(measure.Context) bool) bool {
	for _, m := range run.Measurements() {
		for _, r := range m.Rounds {
			if r.Distribution != nil && !is(r.Context) {
				return false
			}
		}
	}
	return true
}

// LabelPairs are labels as name=value, in the order of the names.
func LabelPairs(labels map[string]string) (all []string) {
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		all = append(all, name+"="+labels[name])
	}
	return all
}

// FormatIOLimit is what a cgroup may do on a device, in words.
func FormatIOLimit(l system.IOLimit) string {
	var words []string
	for _, one := range []struct {
		n    int64
		text string
	}{
		{l.Reads, measure.Comma(l.Reads) + " reads"}, {l.Writes, measure.Comma(l.Writes) + " writes"},
		{l.ReadBytes, measure.Size(l.ReadBytes).Human() + " read"}, {l.WriteBytes, measure.Size(l.WriteBytes).Human() + " written"},
	} {
		if one.n > 0 {
			words = append(words, one.text)
		}
	}
	return strings.Join(words, ", ") + " a second"
}
