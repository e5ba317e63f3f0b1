package profiles

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"

	"storebench/results/measure"
)

// stepLabel is the label that matches a step's name.
const stepLabel = "step"

// String returns the canonical text, which ParseThreshold accepts. It omits Level, Why and Title.
func (l Threshold) String() string {
	return fmt.Sprintf("%s %s %s", l.selection(), l.Op, formatBound(l.Bound, l.Unit))
}

// selection returns the text before the operator.
func (l Threshold) selection() string {
	var b strings.Builder
	b.WriteString(l.Probe)
	if l.Metric != "" {
		b.WriteString("." + l.Metric)
	}
	if len(l.Labels) > 0 {
		pairs := make([]string, 0, len(l.Labels))
		for _, name := range slices.Sorted(maps.Keys(l.Labels)) {
			pairs = append(pairs, name+"="+l.Labels[name])
		}
		b.WriteString("{" + strings.Join(pairs, ",") + "}")
	}
	fmt.Fprintf(&b, " %s", l.Stat)
	return b.String()
}

// Passes reports whether x, in base units, satisfies the threshold.
func (l Threshold) Passes(x float64) bool {
	switch l.Op {
	case Less:
		return x < l.Bound
	case LessEqual:
		return x <= l.Bound
	case Greater:
		return x > l.Bound
	}
	return x >= l.Bound
}

// Subject identifies a measurement that thresholds can apply to.
type Subject struct {
	Step, Probe, Metric string
	Labels              map[string]string
}

// Matches reports whether the probe, the metric and all labels of l match s. Label values are
// path.Match patterns, and the label "step" matches the step's name.
func (l Threshold) Matches(s Subject) bool {
	if s.Probe != l.Probe || s.Metric != l.Metric {
		return false
	}
	for name, pattern := range l.Labels {
		value, ok := s.Labels[name]
		if name == stepLabel {
			value, ok = s.Step, true
		}
		if !ok || !matchValue(pattern, value) {
			return false
		}
	}
	return true
}

// MayMatch reports whether a variant of s could produce a matching measurement. It ignores labels
// that s does not set, since the probe may add them.
func (l Threshold) MayMatch(s Step) bool {
	if s.Probe != l.Probe {
		return false
	}
	for name, pattern := range l.Labels {
		text, fixed := s.Set[name]
		if name == stepLabel {
			text, fixed = s.Name, true
		}
		if fixed && !slices.ContainsFunc(splitValues(text), func(v string) bool { return matchValue(pattern, v) }) {
			return false
		}
	}
	return true
}

// matchValue compares a label's value with a pattern that ParseThreshold accepted.
func matchValue(pattern, value string) bool {
	if pattern == value {
		return true
	}
	ok, err := path.Match(pattern, value)
	return err == nil && ok
}

// CheckUnit returns an error if the bound is not comparable with a metric in the given unit.
// A bound without a unit is a count, a ratio or a rate.
func (l Threshold) CheckUnit(metric measure.Unit) error {
	want := l.Stat.Unit(metric)
	if _, _, modeled := (Workload{}).demandOf(l); l.Unit == want || l.Unit == demandUnit && modeled || l.Unit == "" && (want == measure.Count || want == measure.PerSecond) {
		return nil
	}
	return fmt.Errorf("expected a bound with a unit, such as %s", unitExample(want))
}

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

// UnmarshalJSON rejects a threshold whose text and fields differ, so that a result file cannot
// show one threshold and apply another.
func (l *Threshold) UnmarshalJSON(data []byte) error {
	if bytes.Equal(data, []byte("null")) {
		return nil
	}
	type plain Threshold // without this method
	var v plain
	if err := json.Unmarshal(data, &v); err != nil {
		return fmt.Errorf("threshold: %w", err)
	}
	if reflect.ValueOf(v).IsZero() {
		*l = Threshold{}
		return nil
	}
	parsed, err := ParseThreshold(v.Text)
	if err != nil {
		return fmt.Errorf("threshold: %w", err)
	}
	parsed.Level, parsed.Why, parsed.Title, parsed.When = v.Level, v.Why, v.Title, v.When
	v.Text = parsed.Text
	if len(v.Labels) == 0 {
		v.Labels = nil
	}
	if !reflect.DeepEqual(Threshold(v), parsed) {
		return fmt.Errorf("limit %q: its parts say something else than its text; the document was changed", v.Text)
	}
	*l = parsed
	return nil
}

// thresholdYAML is the form of a threshold in a profile.
type thresholdYAML struct {
	Threshold string    `yaml:"threshold"`
	When      Condition `yaml:"when,omitempty"`
	Title     string    `yaml:"title,omitempty"`
	Level     Level     `yaml:"level"`
	Why       string    `yaml:"rationale"`
}

// MarshalYAML implements yaml.Marshaler.
func (l Threshold) MarshalYAML() (any, error) {
	return thresholdYAML{Threshold: l.String(), When: l.When, Title: l.Title, Level: l.Level, Why: l.Why}, nil
}
