// Package profiles says what a volume must sustain: a workload, the steps that test
// it, and the limits. The built-in profiles are the YAML files in this directory.
package profiles

import (
	"cmp"
	"time"

	"storebench/results/measure"
)

// Profile is a set of steps and limits with the workload they stand for. Load
// and Parse return one that nobody else holds: the caller may change it.
type Profile struct {
	Name string `yaml:"name" json:"name"`
	// Version is raised when the profile asks for something else, so that its name and version
	// say what a run was held against (ID). 0 is none.
	Version int `yaml:"version,omitempty" json:"version,omitempty"`
	// Hash is of what the profile asks as it is written; empty for one that no file has.
	Hash string `yaml:"-" json:"hash,omitempty"`
	// Changed says that more or less was asked than the profile has: by flags, or because a
	// file names a version whose content it does not have.
	Changed     bool     `yaml:"-" json:"changed,omitempty"`
	Description string   `yaml:"description" json:"description"`
	Workload    Workload `yaml:"workload" json:"workload"`
	// MaxDuration is the most that the whole run takes, and its deadline, such as 3 min.
	MaxDuration Duration `yaml:"budget" json:"budget"`
	// Planned is what the planned rounds take on a healthy volume, such as 87 s; 0 is the
	// whole budget. The rest of the budget is for limits that are undecided after them.
	Planned Duration `yaml:"planned,omitempty" json:"planned,omitempty"`
	// Soak says that the steps take turns until the budget ends, whatever is decided by
	// then: it is the hours that are tested. The number of rounds grows with the budget.
	Soak bool `yaml:"steady,omitempty" json:"steady,omitempty"`
	// Rounds is how many rounds a step has, typically 5, 3 in a quick profile.
	Rounds     int         `yaml:"rounds" json:"rounds"`
	Steps      []Step      `yaml:"steps" json:"steps"`
	Thresholds []Threshold `yaml:"limits" json:"limits"`
	// KeyMetrics are what a report says in plain numbers of what the volume carries.
	KeyMetrics []KeyMetric `yaml:"figures,omitempty" json:"figures,omitempty"`
}

// Workload is what the operator's server does to the disk. Findings name it, and
// headroom is relative to it. The values in the comments are those of the profile raft.
type Workload struct {
	Rate        float64      `yaml:"messages-per-second" json:"messages_per_second"`   // over all streams: 1,000
	MessageSize measure.Size `yaml:"message-size" json:"message_size"`                 // of the payload: 1 KiB
	Streams     int          `yaml:"streams" json:"streams"`                           // that are written at once: 4
	Consumers   int          `yaml:"consumers" json:"consumers"`                       // in all streams together: 43
	Replicas    int          `yaml:"replicas,omitempty" json:"replicas,omitempty"`     // of each stream and consumer: 3, which 0 stands for, too; 1: not replicated
	Groups      int          `yaml:"raft-groups" json:"raft_groups"`                   // on this server: 48; 0 in a profile that leaves it to RaftGroups
	Publishers  int          `yaml:"publishers,omitempty" json:"publishers,omitempty"` // that store messages at once; 0: as many as each probe has
	Stored      measure.Size `yaml:"stored,omitempty" json:"stored,omitempty"`         // in all streams together; 0 where nothing is said of it
	Sync        string       `yaml:"sync" json:"sync"`                                 // default or always
	Cipher      string       `yaml:"cipher" json:"cipher"`                             // none, chacha or aes
	Compression string       `yaml:"compression" json:"compression"`                   // none or s2
	// Semaphore is max_concurrent_io; 0 is today's default.
	Semaphore int `yaml:"io-semaphore" json:"max_concurrent_io"`
}

// Replicas are those of a stream where a workload names none.
const Replicas = 3

// Replicated says whether streams and consumers have replicas, and with them Raft groups.
func (w Workload) Replicated() bool { return w.Replicas != 1 }

// RaftGroups is how many Raft groups the server has: where no number is given, the meta
// group and, with replicas, one for each stream and each consumer. A stream or
// a consumer with one replica has none (createRaftGroup in nats-server's
// jetstream_cluster.go), and in a cluster of more than three servers not each has them all.
func (w Workload) RaftGroups() int {
	if !w.Replicated() {
		return cmp.Or(w.Groups, 1)
	}
	return cmp.Or(w.Groups, 1+w.Streams+w.Consumers)
}

// WriteThroughput is how many bytes of messages the server writes a second: each message goes into its
// stream, and with replicas into the stream's Raft log as well.
func (w Workload) WriteThroughput() float64 {
	once := w.Rate * float64(w.MessageSize)
	if w.Replicated() {
		return 2 * once
	}
	return once
}

// StateWriteRate is how often a second a consumer that reads writes its state: after a delivery and after an
// acknowledgement, and at most every 100 ms (flushLoop of consumerFileStore in nats-server's filestore.go).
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
	// Warmup is how long it runs before that; what it does then is not counted.
	Warmup Duration `yaml:"warmup,omitempty" json:"warmup,omitempty"`
	// Rounds is the profile's when 0.
	Rounds int `yaml:"rounds,omitempty" json:"rounds,omitempty"`
	// Background steps have no planned rounds: they run beside those of all others, and need
	// no duration. Only a canary can.
	Background bool `yaml:"beside,omitempty" json:"beside,omitempty"`
	// Informative steps are measured and shown and change neither the status
	// nor the exit code.
	Informative bool `yaml:"informative,omitempty" json:"informative,omitempty"`
}

// RoundsOf is how many rounds the step has in a profile.
func (s Step) RoundsOf(p *Profile) int {
	if s.Background {
		return 0
	}
	return cmp.Or(s.Rounds, p.Rounds)
}

// Level says what a limit that is not met does to the verdict.
type Level string

// The levels of a limit.
const (
	LevelFail Level = "fail"
	LevelWarn Level = "warn"
)

// Threshold is a bound on a statistic of a metric:
//
//	probe ["." metric] ["{" label "=" value, … "}"] stat op bound
//
// Its text form prints back what was parsed. It holds when every measurement
// that it matches holds.
type Threshold struct {
	Level Level  `json:"level"`
	Why   string `json:"why"` // what breaks in NATS, and the source of the number
	// When restricts the limit to some runs; see Profile.Resolve.
	When Condition `json:"when,omitempty"`
	// Title is what a person reads in place of the text, where there is one.
	// {name} stands for the value of the step's parameter of that name.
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

// HigherIsBetter says whether more is better.
func (o Op) HigherIsBetter() bool { return o == Greater || o == GreaterEqual }

// Stat is what is taken of a measurement: a quantile, or one of the named ones.
type Stat struct {
	Name string // min, mean, max, rate, value, or quantile
	// Quantile is in 0 to 1 when Name is quantile: p99.9 is 0.999.
	Quantile float64
}

// Duration is a time.Duration that reads and writes itself as "1.5s".
type Duration time.Duration
