package profiles

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"storebench/internal/metrics"
	"storebench/internal/suggest"
	"storebench/internal/units"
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
