// Package profiles defines what a volume must sustain: a workload, the steps that test it, and
// the thresholds. The built-in profiles are the YAML files in this directory.
package profiles

import (
	"cmp"

	"storebench/results/measure"
)

// Profile is a workload with its steps and thresholds. Load and Parse return a new value, which
// the caller may modify.
type Profile struct {
	Name string `yaml:"name" json:"name"`
	// Version increases whenever the requirements change, so that ID identifies them. 0 is unversioned.
	Version int `yaml:"version,omitempty" json:"version,omitempty"`
	// Hash covers the requirements as written. It is empty if the profile was not parsed.
	Hash string `yaml:"-" json:"hash,omitempty"`
	// Changed is set if flags changed the requirements, or if they differ from the published
	// version that the file names.
	Changed     bool     `yaml:"-" json:"changed,omitempty"`
	Description string   `yaml:"description" json:"description"`
	Workload    Workload `yaml:"workload" json:"workload"`
	// MaxDuration is the time budget of the whole run.
	MaxDuration Duration `yaml:"budget" json:"budget"`
	// Planned is how long the planned rounds take on a healthy volume; 0 is MaxDuration. The rest
	// of the budget is for extra rounds of undecided steps.
	Planned Duration `yaml:"planned,omitempty" json:"planned,omitempty"`
	// Soak runs the steps in turn until the budget ends, even if all thresholds are decided.
	Soak bool `yaml:"steady,omitempty" json:"steady,omitempty"`
	// Rounds is the default number of rounds per step.
	Rounds     int         `yaml:"rounds" json:"rounds"`
	Steps      []Step      `yaml:"steps" json:"steps"`
	Thresholds []Threshold `yaml:"limits" json:"limits"`
	// KeyMetrics are the values that summarize the volume in reports.
	KeyMetrics []KeyMetric `yaml:"figures,omitempty" json:"figures,omitempty"`
}

// Workload is the load on one nats-server. Headroom is relative to it. The values in the comments
// are those of the profile raft.
type Workload struct {
	Rate        float64      `yaml:"messages-per-second" json:"messages_per_second"`   // over all streams: 1,000
	MessageSize measure.Size `yaml:"message-size" json:"message_size"`                 // of the payload: 1 KiB
	Streams     int          `yaml:"streams" json:"streams"`                           // written concurrently: 4
	Consumers   int          `yaml:"consumers" json:"consumers"`                       // over all streams: 43
	Replicas    int          `yaml:"replicas,omitempty" json:"replicas,omitempty"`     // per stream and consumer; 0 means 3
	Groups      int          `yaml:"raft-groups" json:"raft_groups"`                   // on this server; 0 derives it, see RaftGroups
	Publishers  int          `yaml:"publishers,omitempty" json:"publishers,omitempty"` // concurrent; 0 uses each probe's default
	Stored      measure.Size `yaml:"stored,omitempty" json:"stored,omitempty"`         // over all streams; 0 if unspecified
	Sync        string       `yaml:"sync" json:"sync"`                                 // default or always
	Cipher      string       `yaml:"cipher" json:"cipher"`                             // none, chacha or aes
	Compression string       `yaml:"compression" json:"compression"`                   // none or s2
	// Semaphore is max_concurrent_io; 0 is the server's default.
	Semaphore int `yaml:"io-semaphore" json:"max_concurrent_io"`
}

// DefaultReplicas is the default number of replicas.
const DefaultReplicas = 3

// Replicated reports whether streams and consumers have replicas, and thus Raft groups.
func (w Workload) Replicated() bool { return w.Replicas != 1 }

// RaftGroups returns the number of Raft groups on the server. The default is the meta group plus
// one per replicated stream and consumer (createRaftGroup in nats-server's jetstream_cluster.go).
// In a cluster of more than three servers, each has fewer.
func (w Workload) RaftGroups() int {
	if !w.Replicated() {
		return cmp.Or(w.Groups, 1)
	}
	return cmp.Or(w.Groups, 1+w.Streams+w.Consumers)
}

// WriteThroughput returns the message bytes written per second. A replicated message is written
// twice: to the Raft log and to the stream.
func (w Workload) WriteThroughput() float64 {
	once := w.Rate * float64(w.MessageSize)
	if w.Replicated() {
		return 2 * once
	}
	return once
}

// StateWriteRate returns the state writes per second of an active consumer: one per delivery and
// per ack, but at most one every 100 ms (consumerFileStore.flushLoop in nats-server's filestore.go).
func (w Workload) StateWriteRate() float64 { return min(10, 2*w.Rate/float64(max(1, w.Streams))) }

// Step is a probe with its parameters, as a profile runs it.
type Step struct {
	Name  string `yaml:"name" json:"name"`
	Probe string `yaml:"probe" json:"probe"`
	// When restricts the step to some runs; see Profile.Resolve. Steps whose conditions
	// exclude each other may share a name.
	When Condition `yaml:"when,omitempty" json:"when,omitempty"`
	// Set holds the probe's parameters by name. A value with commas makes one
	// variant of the step for each.
	Set map[string]string `yaml:"set,omitempty" json:"set,omitempty"`
	// Duration is how long one round measures, at the profile's own budget.
	Duration Duration `yaml:"duration" json:"duration"`
	// Warmup precedes each round and is not measured.
	Warmup Duration `yaml:"warmup,omitempty" json:"warmup,omitempty"`
	// Rounds overrides the profile's unless it is 0.
	Rounds int `yaml:"rounds,omitempty" json:"rounds,omitempty"`
	// Background steps run concurrently with all others, and have no rounds or duration of their
	// own. Only the canary probe supports this.
	Background bool `yaml:"beside,omitempty" json:"beside,omitempty"`
	// Informative steps are reported but do not affect the verdict.
	Informative bool `yaml:"informative,omitempty" json:"informative,omitempty"`
}

// RoundsOf returns the number of planned rounds of s in p.
func (s Step) RoundsOf(p *Profile) int {
	if s.Background {
		return 0
	}
	return cmp.Or(s.Rounds, p.Rounds)
}

// Level is the effect of a failed threshold on the verdict.
type Level string

// The levels of a threshold.
const (
	LevelFail Level = "fail"
	LevelWarn Level = "warn"
)

// Threshold is a bound on a statistic of a metric:
//
//	probe ["." metric] ["{" label "=" value, … "}"] stat op bound
//
// It passes if every matching measurement passes.
type Threshold struct {
	Level Level  `json:"level"`
	Why   string `json:"why"` // what breaks in NATS, and the source of the number
	// When restricts the threshold to some runs; see Profile.Resolve.
	When Condition `json:"when,omitempty"`
	// Title, if set, replaces the text in reports. {name} expands to that parameter of the step.
	Title  string            `json:"title,omitempty"`
	Probe  string            `json:"probe"`
	Metric string            `json:"metric,omitempty"` // empty: the probe's first
	Labels map[string]string `json:"labels,omitempty"` // "step" matches the step's name
	Stat   Stat              `json:"stat"`
	Op     Op                `json:"op"`
	Bound  float64           `json:"bound"`          // base unit
	Unit   measure.Unit      `json:"unit,omitempty"` // of the bound as written; empty when it had none
	Text   string            `json:"text"`           // canonical text form
}

// Op compares an observed value with a bound.
type Op string

// The comparisons.
const (
	Less         Op = "<"
	LessEqual    Op = "<="
	Greater      Op = ">"
	GreaterEqual Op = ">="
)

// HigherIsBetter reports whether o sets a lower bound.
func (o Op) HigherIsBetter() bool { return o == Greater || o == GreaterEqual }

// Stat is a statistic of a measurement.
type Stat struct {
	Name string // min, mean, max, rate, value, or quantile
	// Quantile is in 0 to 1 when Name is quantile: p99.9 is 0.999.
	Quantile float64
}
