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

// String returns the canonical text, which ParseThreshold accepts. It omits the level,
// rationale and title.
func (t Threshold) String() string {
	return fmt.Sprintf("%s %s %s", t.selection(), t.Op, formatBound(t.Value, t.Unit))
}

// selection returns the text before the operator.
func (t Threshold) selection() string {
	var b strings.Builder
	b.WriteString(t.Probe)
	if t.Metric != "" {
		b.WriteString("." + t.Metric)
	}
	if len(t.Labels) > 0 {
		pairs := make([]string, 0, len(t.Labels))
		for _, name := range slices.Sorted(maps.Keys(t.Labels)) {
			pairs = append(pairs, name+"="+t.Labels[name])
		}
		b.WriteString("{" + strings.Join(pairs, ",") + "}")
	}
	fmt.Fprintf(&b, " %s", t.Stat)
	return b.String()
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

// Subject identifies a measurement that thresholds can apply to.
type Subject struct {
	Step, Probe, Metric string
	Labels              map[string]string
}

// Matches reports whether the probe, the metric and all labels of t match s. Label values are
// path.Match patterns, and the label "step" matches the step's name.
func (t Threshold) Matches(s Subject) bool {
	if s.Probe != t.Probe || s.Metric != t.Metric {
		return false
	}
	for name, pattern := range t.Labels {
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
func (t Threshold) MayMatch(s Step) bool {
	if s.Probe != t.Probe {
		return false
	}
	for name, pattern := range t.Labels {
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
func (t Threshold) CheckUnit(metric measure.Unit) error {
	want := t.Stat.Unit(metric)
	plainNumber := t.Unit == "" && (want == measure.Count || want == measure.PerSecond)
	relativeToDemand := t.Relative() && t.hasDemand()
	if t.Unit == want || plainNumber || relativeToDemand {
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

// UnmarshalJSON rejects a threshold whose text and fields differ, so that a result file cannot
// show one threshold and apply another.
func (t *Threshold) UnmarshalJSON(data []byte) error {
	if bytes.Equal(data, []byte("null")) {
		return nil
	}
	type plain Threshold // without this method
	var v plain
	if err := json.Unmarshal(data, &v); err != nil {
		return fmt.Errorf("threshold: %w", err)
	}
	if reflect.ValueOf(v).IsZero() {
		*t = Threshold{}
		return nil
	}
	parsed, err := ParseThreshold(v.Text)
	if err != nil {
		return fmt.Errorf("threshold: %w", err)
	}
	parsed.Level, parsed.Rationale, parsed.Title, parsed.When = v.Level, v.Rationale, v.Title, v.When
	v.Text = parsed.Text
	if len(v.Labels) == 0 {
		v.Labels = nil
	}
	if !reflect.DeepEqual(Threshold(v), parsed) {
		return fmt.Errorf("threshold %q: fields do not match the text; the result file was modified", v.Text)
	}
	*t = parsed
	return nil
}

// thresholdYAML is the form of a threshold in a profile.
type thresholdYAML struct {
	Threshold string    `yaml:"threshold"`
	When      Condition `yaml:"when,omitempty"`
	Title     string    `yaml:"title,omitempty"`
	Level     Level     `yaml:"level"`
	Rationale string    `yaml:"rationale"`
}

// MarshalYAML implements yaml.Marshaler.
func (t Threshold) MarshalYAML() (any, error) {
	return thresholdYAML{Threshold: t.String(), When: t.When, Title: t.Title, Level: t.Level, Rationale: t.Rationale}, nil
}
