package profiles

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"storebench/results/measure"
)

// thresholdSyntax matches ID[.STAT] OP NUMBER[UNIT]. It accepts any operator and number, so that
// an error can name the part that is wrong.
var thresholdSyntax = regexp.MustCompile(`^\s*([a-z]\w*)(?:\.([\w.]+))?\s*([<>=!≤≥~]+)\s*([0-9.]*)\s*(\S*)\s*$`)

// thresholdExample is the hint when there is no more specific one.
const thresholdExample = "expected METRIC.STAT<VALUE, such as fsync.p99<10ms"

// ParseThreshold parses ID[.STAT] OP VALUE, such as fsync.p99 < 10ms.
//
// STAT is min, mean, max, rate or a percentile such as p99.9, and is omitted for a metric that is a
// single value. OP is one of < <= > >=. VALUE is a number that is not negative: a duration (ns, us,
// ms, s, m, h), a size (B to TiB), a rate (/s, also of a size), a percentage, a multiple of the
// workload's demand (2x), or plain. The result has level fail. See Check for whether the metric exists.
func ParseThreshold(text string) (Threshold, error) {
	parts := thresholdSyntax.FindStringSubmatch(text)
	if parts == nil {
		return Threshold{}, errors.New(thresholdExample)
	}
	stat, number, unit := cmp.Or(parts[2], StatValue), parts[4], parts[5]
	t := Threshold{Level: LevelFail, Metric: parts[1], Op: Op(parts[3])}
	if strings.HasPrefix(stat, "p999") && !strings.Contains(stat, ".") { // as --json writes p99.9
		stat = "p99." + strings.TrimPrefix(stat, "p99")
	}
	if err := t.Stat.UnmarshalText([]byte(stat)); err != nil {
		return Threshold{}, err
	}
	if err := t.checkOp(); err != nil {
		return Threshold{}, err
	}
	if !isDecimal(number) {
		return Threshold{}, errors.New("invalid value; expected 0 or more with a unit, such as 10ms, 64MiB, 1000/s or 1%")
	}
	var invalid *boundError
	if t.Value, t.Unit, invalid = parseBound(number, unit); invalid != nil {
		return Threshold{}, fmt.Errorf("%s; %s", invalid.reason, invalid.hint)
	}
	t.Text = t.String()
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

// StatID returns the stable ID of a statistic of a metric: fsync.p99, or write_throughput for a
// metric that is a single value.
func StatID(metric string, stat Stat) string {
	if stat.Name == StatValue {
		return metric
	}
	return metric + "." + stat.String()
}

// ID returns the ID of the statistic that t bounds.
func (t Threshold) ID() string { return StatID(t.Metric, t.Stat) }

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

// Check returns an error unless the metric of t is among measured, and has its statistic and unit.
func (t Threshold) Check(measured []measure.Metric) error {
	i := slices.IndexFunc(measured, func(m measure.Metric) bool { return m.ID == t.Metric })
	if i < 0 {
		return notMeasured(t.Metric, measured)
	}
	switch m := measured[i]; {
	case m.Scalar && t.Stat.Name != StatValue:
		return fmt.Errorf("%s is a single value; remove .%s", m.ID, t.Stat)
	case !m.Scalar && t.Stat.Name == StatValue:
		return fmt.Errorf("%s needs a statistic: %[1]s.p50, .p99, .p99.9, .max, .mean or .rate", m.ID)
	}
	return t.checkUnit(measured[i].Unit)
}

// notMeasured returns an error that suggests the nearest ID and lists those that reports show.
func notMeasured(id string, measured []measure.Metric) error {
	var all, titled []string
	for _, m := range measured {
		all = append(all, m.ID)
		if m.Title != "" && !slices.Contains(titled, m.ID) {
			titled = append(titled, m.ID)
		}
	}
	if len(titled) == 0 {
		titled = all
	}
	if near := Nearest(id, all); near != "" {
		id = fmt.Sprintf("%s is not measured (did you mean %s?)", id, near)
	} else {
		id += " is not measured"
	}
	return fmt.Errorf("%s; expected one of %s", id, strings.Join(titled, ", "))
}

// checkUnit returns an error if the bound is not comparable with a metric in the given unit.
// A bound without a unit is a count, a ratio or a rate.
func (t Threshold) checkUnit(metric measure.Unit) error {
	want := t.Stat.Unit(metric)
	plainNumber := t.Unit == "" && (want == measure.Count || want == measure.PerSecond)
	ofDemand := t.Relative() && t.hasDemand()
	if t.Unit == want || plainNumber || ofDemand {
		return nil
	}
	return fmt.Errorf("expected a value with a unit, such as %s", unitExample(want))
}

// unitExample returns a sample value in unit u, for error messages.
func unitExample(u measure.Unit) string {
	switch u {
	case measure.Seconds:
		return "10ms"
	case measure.Bytes:
		return "64MiB"
	case measure.BytesPerSecond:
		return "50MB/s"
	case measure.PerSecond:
		return "1000/s"
	default:
		return "1000"
	}
}

// Override returns thresholds with t in place of those that bound the same statistic in the same
// direction, at any level. t takes the position and the rationale of the first.
func Override(thresholds []Threshold, t Threshold) []Threshold {
	overridden := func(old Threshold) bool {
		return old.ID() == t.ID() && old.Op.HigherIsBetter() == t.Op.HigherIsBetter()
	}
	at := slices.IndexFunc(thresholds, overridden)
	if at < 0 {
		return append(slices.Clone(thresholds), t)
	}
	t.Rationale = thresholds[at].Rationale
	return slices.Insert(slices.DeleteFunc(slices.Clone(thresholds), overridden), at, t)
}

// UnmarshalJSON rejects a threshold whose text and fields differ, so that a result file cannot
// show one threshold and apply another.
func (t *Threshold) UnmarshalJSON(data []byte) error {
	type plain Threshold // without this method
	var v plain
	if err := json.Unmarshal(data, &v); err != nil {
		return fmt.Errorf("threshold: %w", err)
	}
	if v == (plain{}) {
		*t = Threshold{}
		return nil
	}
	parsed, err := ParseThreshold(v.Text)
	if err != nil {
		return fmt.Errorf("threshold: %w", err)
	}
	parsed.Level, parsed.Rationale, parsed.When = v.Level, v.Rationale, v.When
	v.Text = parsed.Text
	if Threshold(v) != parsed {
		return fmt.Errorf("threshold %q: fields do not match the text; the result file was modified", v.Text)
	}
	*t = parsed
	return nil
}

// thresholdYAML is the form of a threshold in a profile. It has either Fail or Warn.
type thresholdYAML struct {
	Fail string    `yaml:"fail,omitempty"`
	Warn string    `yaml:"warn,omitempty"`
	When Condition `yaml:"when,omitempty"`
	Why  string    `yaml:"why"`
}

// MarshalYAML implements yaml.Marshaler.
func (t Threshold) MarshalYAML() (any, error) {
	if t.Level == LevelWarn {
		return thresholdYAML{Warn: t.String(), When: t.When, Why: t.Rationale}, nil
	}
	return thresholdYAML{Fail: t.String(), When: t.When, Why: t.Rationale}, nil
}

// parseThresholds returns the thresholds of a file, and records an error for each one that is invalid
// or a duplicate.
func (v *validator) parseThresholds(entries []thresholdYAML) (all []Threshold) {
	for i, entry := range entries {
		at := fmt.Sprintf("thresholds[%d]", i)
		level := LevelFail
		if entry.Warn != "" {
			level = LevelWarn
		}
		t, err := ParseThreshold(cmp.Or(entry.Warn, entry.Fail))
		t.Level, t.When, t.Rationale = level, entry.When, strings.TrimSpace(entry.Why)
		v.condition(at+".when", t.When)
		v.require(t.Rationale != "", at+".why", "is missing; describe what breaks and the source of the value")
		hasOneLevel := (entry.Fail == "") != (entry.Warn == "")
		if v.require(hasOneLevel, at, "needs either fail or warn, such as fail: fsync.p99 < 10ms") {
			earlier := slices.IndexFunc(all, t.replaces)
			v.require(err == nil, at+"."+string(level), "%v", err)
			v.require(err != nil || earlier < 0, at+"."+string(level), "%s duplicates thresholds[%d]", t.ID(), earlier)
		}
		all = append(all, t)
	}
	return all
}
