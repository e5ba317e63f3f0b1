package profiles

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"storebench/internal/metrics"
	"storebench/internal/suggest"
	"storebench/internal/units"
	"storebench/profiles/workload"
)

// Threshold is a bound on a statistic of a metric; see ParseThreshold. It applies to each stream group or
// server that the metric is measured for.
type Threshold struct {
	Level  Level
	Metric metrics.Metric
	Stat   Stat
	Op     Op
	Value  float64    // in the base unit
	Unit   units.Unit // of the bound as written; empty if it had none
	When   Condition
	Why    string // what breaks in NATS
	Source string // where the bound comes from
	// Inherited is set if it comes from the profile that is extended. It then applies only if a step
	// measures its metric.
	Inherited bool
	// Custom is set if it is the user's. Its miss then need not mean that a server would suffer.
	Custom bool
}

// Level is the effect of a missed threshold on the verdict.
type Level string

// The levels of a threshold.
const (
	LevelFail Level = "fail"
	LevelWarn Level = "warn"
)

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

// Condition restricts a threshold to some workloads. The empty Condition always holds.
type Condition string

// The conditions that a profile may use.
const (
	WhenSyncDefault Condition = "sync=default"
	WhenSyncAlways  Condition = "sync=always"
	WhenStored      Condition = "stored" // the size of the store is given, or follows from its limits
	WhenGets        Condition = "gets"
	WhenRandomReads Condition = "random-reads" // gets or KV puts
	WhenSmallBlocks Condition = "blocks=small"
	WhenLargeBlocks Condition = "blocks=large" // a stream has blocks of 8 MiB, even if it is encrypted
	WhenReplicated  Condition = "replicated"
	// WhenSyncedReplicas holds if the acks of a replicated stream wait for fsyncs.
	WhenSyncedReplicas Condition = "synced-replicas"
	// WhenSerialFsyncs holds if a stream waits for one fsync at a time; see workload.Workload.SerialFsyncs.
	WhenSerialFsyncs Condition = "serial-fsyncs"
)

// conditions has the test of each condition.
var conditions = map[Condition]func(workload.Workload) bool{
	WhenSyncDefault:    func(w workload.Workload) bool { return !w.WaitsForFsync() },
	WhenSyncAlways:     workload.Workload.WaitsForFsync,
	WhenStored:         func(w workload.Workload) bool { return w.StoreSize() > 0 },
	WhenGets:           func(w workload.Workload) bool { return w.GetRate() > 0 },
	WhenRandomReads:    workload.Workload.HasRandomReads,
	WhenSmallBlocks:    func(w workload.Workload) bool { return !hasLargeBlocks(w) },
	WhenLargeBlocks:    hasLargeBlocks,
	WhenReplicated:     workload.Workload.Replicated,
	WhenSyncedReplicas: hasSyncedReplicas,
	WhenSerialFsyncs:   func(w workload.Workload) bool { return w.SerialFsyncs() > 0 },
}

// Holds reports whether c applies to w.
func (c Condition) Holds(w workload.Workload) bool {
	holds, restricts := conditions[c]
	return !restricts || holds(w)
}

func hasSyncedReplicas(w workload.Workload) bool {
	return slices.ContainsFunc(w.Streams, func(g workload.StreamGroup) bool {
		return g.Replicated() && g.Rate > 0 && w.Server.WaitsForFsync(g)
	})
}

func hasLargeBlocks(w workload.Workload) bool {
	encrypted := workload.Server{Cipher: workload.CipherChaCha}
	return slices.ContainsFunc(w.Streams, func(g workload.StreamGroup) bool { return encrypted.BlockSize(g) >= 8<<20 })
}

// thresholdSyntax matches METRIC[.STAT] OP NUMBER[UNIT]. It accepts any operator and number, so that
// an error can name the part that is wrong.
var thresholdSyntax = regexp.MustCompile(`^\s*([a-z]\w*)(?:\.([\w.]+))?\s*([<>=!≤≥~]+)\s*([0-9.]*)\s*(\S*)\s*$`)

// ParseThreshold parses METRIC[.STAT] OP VALUE, such as fsync.p99 < 10ms.
//
// STAT is min, mean, max, rate or a percentile such as p99.9, and is omitted for a metric that is a
// single value. OP is one of < <= > >=. VALUE is a number that is not negative: a duration (ns, us,
// ms, s, m, h), a size (B to TiB), a rate (/s, also of a size), a percentage, a multiple of the
// workload's message rate (2x), or plain. The result has level fail.
func ParseThreshold(text string) (Threshold, error) {
	parts := thresholdSyntax.FindStringSubmatch(text)
	if parts == nil {
		return Threshold{}, errors.New("expected METRIC.STAT<VALUE, such as fsync.p99<10ms")
	}
	stat, number, unit := cmp.Or(parts[2], StatValue), parts[4], parts[5]
	t := Threshold{Level: LevelFail, Metric: metrics.Metric(parts[1]), Op: Op(parts[3])}
	if strings.HasPrefix(stat, "p999") && !strings.Contains(stat, ".") { // as --json writes p99.9
		stat = "p99." + strings.TrimPrefix(stat, "p99")
	}
	var reason, hint string
	if t.Stat, reason, hint = parseStat(stat); reason != "" {
		return Threshold{}, fmt.Errorf("%s; %s", reason, hint)
	}
	if err := t.checkOp(); err != nil {
		return Threshold{}, err
	}
	if !isDecimal(number) {
		return Threshold{}, errors.New("invalid value; expected 0 or more with a unit, such as 10ms, 64MiB or 1000/s")
	}
	if unit == "%" && t.Metric == metrics.Undelivered { // its values are percentages
		unit = ""
	}
	var invalid *boundError
	if t.Value, t.Unit, invalid = parseBound(number, unit); invalid != nil {
		return Threshold{}, fmt.Errorf("%s; %s", invalid.reason, invalid.hint)
	}
	if err := t.checkMetric(); err != nil {
		return Threshold{}, err
	}
	return t, nil
}

// checkOp rejects an unknown operator, a lower bound on a latency and an upper bound on a rate.
func (t Threshold) checkOp() error {
	switch {
	case !slices.Contains([]Op{Less, LessEqual, Greater, GreaterEqual}, t.Op):
		return fmt.Errorf("unknown operator %q; expected <, <=, > or >=", t.Op)
	case t.Stat.Name == StatValue:
	case t.Stat.Name == StatRate && !t.Op.HigherIsBetter():
		return errors.New("a rate threshold must be a minimum; use > or >=")
	case t.Stat.Name != StatRate && t.Op.HigherIsBetter():
		return errors.New("a latency threshold must be a maximum; use < or <=")
	}
	return nil
}

// checkMetric returns an error unless the metric of t exists, and has its statistic and unit. A bound
// without a unit is a count or a rate.
func (t Threshold) checkMetric() error {
	want := t.BaseUnit()
	plainNumber := t.Unit == "" && (want == units.Count || want == units.PerSecond)
	switch {
	case t.Metric.Order() < 0:
		var known []string
		for _, d := range metrics.Definitions() {
			known = append(known, string(d.Metric))
		}
		return fmt.Errorf("unknown metric %s%s; see docs/reference.md", t.Metric, suggest.Hint(string(t.Metric), known))
	case !t.Metric.Is(metrics.Histogram) && t.Stat.Name != StatValue:
		return fmt.Errorf("%s is a single value; remove .%s", t.Metric, t.Stat)
	case t.Metric.Is(metrics.Histogram) && t.Stat.Name == StatValue:
		return fmt.Errorf("%s needs a statistic: %[1]s.p50, .p99, .p99.9, .max, .mean or .rate", t.Metric)
	case t.Metric.Is(metrics.Share) && t.Op.HigherIsBetter():
		return errors.New("a share must be a maximum; use < or <=")
	case t.Unit != want && !plainNumber && !(t.Relative() && t.IsMessageRate()):
		return fmt.Errorf("expected a value with a unit, such as %s", unitExamples[want])
	}
	return nil
}

// unitExamples has a sample value of each unit, for error messages.
var unitExamples = map[units.Unit]string{
	units.Seconds: "10ms", units.Bytes: "64MiB", units.BytesPerSecond: "50MB/s",
	units.PerSecond: "1000/s", units.Count: "1000", units.Ratio: "50%",
}

// ID returns the ID of the statistic that t bounds, such as fsync.p99.
func (t Threshold) ID() string { return t.Stat.ID(t.Metric) }

// BaseUnit returns the unit of the statistic that t bounds.
func (t Threshold) BaseUnit() units.Unit { return t.Stat.Unit(t.Metric.Unit()) }

// String returns the canonical text, which ParseThreshold accepts.
func (t Threshold) String() string {
	return fmt.Sprintf("%s %s %s", t.ID(), t.Op, formatBound(t.Value, t.Unit))
}

// Passes reports whether x, in base units, satisfies the threshold.
func (t Threshold) Passes(x float64) bool {
	switch t.Op {
	case Less:
		return x < t.Value
	case LessEqual:
		return x <= t.Value
	case Greater:
		return x > t.Value
	}
	return x >= t.Value
}

// Relative reports whether the bound is a multiple of the workload's message rate.
func (t Threshold) Relative() bool { return t.Unit == demandUnit }

// IsMessageRate reports whether t bounds a number of messages per second.
func (t Threshold) IsMessageRate() bool {
	return t.Stat.Name == StatRate || t.Metric == metrics.PublishRate
}

// Absolute returns t with a relative bound multiplied by a rate in msg/s, and rounded to three digits.
func (t Threshold) Absolute(rate float64) Threshold {
	if t.Relative() {
		t.Value, t.Unit = units.RoundSignificant(t.Value*rate, 3), t.BaseUnit()
	}
	return t
}

// replaces reports whether t and other differ only in their bound and their texts.
func (t Threshold) replaces(other Threshold) bool {
	return t.ID() == other.ID() && t.Level == other.Level && t.When == other.When
}

// stricterThan reports whether t rejects a value that other accepts. rate is the msg/s of a relative bound.
func (t Threshold) stricterThan(other Threshold, rate float64) bool {
	bound, otherBound := t.Absolute(rate).Value, other.Absolute(rate).Value
	if t.Op.HigherIsBetter() {
		return bound > otherBound
	}
	return bound < otherBound
}

// Override returns thresholds with each of overrides in place of those that bound the same statistic in the
// same direction. An override takes the position of the first. It takes a Why only from one that is at least as strict,
// since a miss of a tighter bound need not have that impact. rate is the workload's msg/s.
//
// Tightening a threshold must not improve a verdict, so a stricter warning stays, unless the override is looser
// than every threshold that it replaces.
func Override(thresholds []Threshold, rate float64, overrides ...Threshold) []Threshold {
	thresholds = slices.Clone(thresholds)
	for _, t := range overrides {
		t.Custom = true
		matches := func(old Threshold) bool {
			return old.ID() == t.ID() && old.Op.HigherIsBetter() == t.Op.HigherIsBetter()
		}
		at := slices.IndexFunc(thresholds, matches)
		if at < 0 {
			thresholds = append(thresholds, t)
			continue
		}
		implied := func(old Threshold) bool { return matches(old) && !t.stricterThan(old, rate) }
		if i := slices.IndexFunc(thresholds, implied); i >= 0 {
			t.Why = thresholds[i].Why
		}
		tightens := slices.ContainsFunc(thresholds, func(old Threshold) bool {
			return matches(old) && !old.stricterThan(t, rate)
		})
		thresholds = slices.DeleteFunc(thresholds, func(old Threshold) bool {
			stays := tightens && old.Level == LevelWarn && old.stricterThan(t, rate)
			return matches(old) && !stays
		})
		thresholds = slices.Insert(thresholds, at, t)
	}
	return thresholds
}

// Loosened returns the IDs of the statistics, such as fsync.p99, for which custom thresholds accept a value that the
// default profile warns of or fails with workload w.
func Loosened(thresholds []Threshold, w workload.Workload) (ids []string) {
	for _, builtin := range embeddedThresholds(Default) {
		customizes := func(t Threshold) bool { return t.Custom && t.ID() == builtin.ID() }
		if !builtin.When.Holds(w) || !slices.ContainsFunc(thresholds, customizes) {
			continue
		}
		enforces := func(t Threshold) bool {
			sameStatistic := t.ID() == builtin.ID() && t.Op.HigherIsBetter() == builtin.Op.HigherIsBetter()
			asSevere := t.Level == LevelFail || builtin.Level == LevelWarn
			return sameStatistic && asSevere && !builtin.stricterThan(t, w.Rate())
		}
		if !slices.ContainsFunc(thresholds, enforces) && !slices.Contains(ids, builtin.ID()) {
			ids = append(ids, builtin.ID())
		}
	}
	return ids
}

// thresholdText is the form of a threshold in a profile and in a result file. It has either Fail or Warn.
type thresholdText struct {
	Fail   string    `yaml:"fail,omitempty" json:"fail,omitempty"`
	Warn   string    `yaml:"warn,omitempty" json:"warn,omitempty"`
	When   Condition `yaml:"when,omitempty" json:"when,omitempty"`
	Why    string    `yaml:"why,omitempty" json:"why,omitempty"`
	Source string    `yaml:"source,omitempty" json:"source,omitempty"`
	Custom bool      `yaml:"-" json:"custom,omitempty"`
}

func (t Threshold) text() thresholdText {
	text := thresholdText{Fail: t.String(), When: t.When, Why: t.Why, Source: t.Source, Custom: t.Custom}
	if t.Level == LevelWarn {
		text.Fail, text.Warn = "", text.Fail
	}
	return text
}

func (text thresholdText) parse() (Threshold, error) {
	if (text.Fail == "") == (text.Warn == "") {
		return Threshold{}, errors.New("a threshold needs either fail or warn, such as fail: fsync.p99 < 10ms")
	}
	if text.When != "" && conditions[text.When] == nil {
		return Threshold{}, fmt.Errorf("when must be one of %s", slices.Sorted(maps.Keys(conditions)))
	}
	t, err := ParseThreshold(cmp.Or(text.Fail, text.Warn))
	if text.Warn != "" {
		t.Level = LevelWarn
	}
	t.When, t.Why, t.Source = text.When, strings.TrimSpace(text.Why), strings.TrimSpace(text.Source)
	t.Custom = text.Custom
	return t, err
}

// MarshalYAML implements yaml.Marshaler.
func (t Threshold) MarshalYAML() (any, error) { return t.text(), nil }

// UnmarshalYAML decodes a threshold of a profile. Unlike yaml.Unmarshaler, this form keeps the decoder's
// check for unknown keys.
func (t *Threshold) UnmarshalYAML(decode func(any) error) error {
	var text thresholdText
	var line lineNumber
	if err := cmp.Or(decode(&text), decode(&line)); err != nil {
		return err
	}
	var err error
	if *t, err = text.parse(); err != nil {
		return &yaml.TypeError{Errors: []string{fmt.Sprintf("line %d: %v", line, err)}}
	}
	return nil
}

// lineNumber decodes any YAML value as its line.
type lineNumber int

func (l *lineNumber) UnmarshalYAML(n *yaml.Node) error {
	*l = lineNumber(n.Line)
	return nil
}

// MarshalJSON implements json.Marshaler.
func (t Threshold) MarshalJSON() ([]byte, error) {
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false) // for < and >
	err := encoder.Encode(t.text())
	return out.Bytes(), err
}

// UnmarshalJSON implements json.Unmarshaler.
func (t *Threshold) UnmarshalJSON(data []byte) (err error) {
	var text thresholdText
	if err = json.Unmarshal(data, &text); err == nil {
		*t, err = text.parse()
	}
	if err != nil {
		return fmt.Errorf("threshold: %w", err)
	}
	return nil
}
