package profiles

import (
	"slices"

	"storebench/internal/profiles/workload"
)

// Override returns a copy of thresholds with the user's overrides applied. rate is the workload's msg/s.
//
// An override replaces all thresholds with the same statistic and direction, whatever their level and
// condition, and takes the position of the first. If there are none, it is appended.
//
// There is one exception, because tightening a threshold must not improve a verdict: warnings that are
// stricter than the override stay, unless the override tightens none of the thresholds that it would replace.
// With a warning at 10ms and a failure at 100ms, an override of 50ms keeps the warning, and one of 100ms or more removes it.
func Override(thresholds []Threshold, rate float64, overrides ...Threshold) []Threshold {
	thresholds = slices.Clone(thresholds)
	for _, override := range overrides {
		thresholds = applyOverride(thresholds, override, rate)
	}
	return thresholds
}

// applyOverride is Override for one override. It modifies thresholds.
func applyOverride(thresholds []Threshold, override Threshold, rate float64) []Threshold {
	override.Custom = true
	position := slices.IndexFunc(thresholds, override.comparableTo)
	if position < 0 {
		return append(thresholds, override)
	}

	// Remove the old thresholds, except for the stricter warnings that Override describes.
	tightensAny := slices.ContainsFunc(thresholds, func(old Threshold) bool {
		return override.comparableTo(old) && !old.stricterThan(override, rate) && (old.Custom || override.stricterThan(old, rate))
	})
	thresholds = slices.DeleteFunc(thresholds, func(old Threshold) bool {
		stays := tightensAny && old.Level == LevelWarn && old.stricterThan(override, rate)
		return override.comparableTo(old) && !stays
	})
	return slices.Insert(thresholds, position, override)
}

// Loosened returns the IDs of the statistics, such as fsync.p99, for which thresholds accept a value
// that the default profile or an implied threshold would warn about or fail, given workload w.
func Loosened(thresholds []Threshold, w workload.Workload, implied ...Threshold) []string {
	var ids []string
	for _, builtin := range slices.Concat(defaultThresholds(), implied) {
		sameStatistic := func(t Threshold) bool { return t.ID() == builtin.ID() }
		if !builtin.When.Holds(w) || !slices.ContainsFunc(thresholds, sameStatistic) {
			continue
		}
		enforces := func(t Threshold) bool {
			asSevere := t.Level == LevelFail || builtin.Level == LevelWarn
			return t.When.Holds(w) && t.comparableTo(builtin) && asSevere && !builtin.stricterThan(t, w.Rate())
		}
		if !slices.ContainsFunc(thresholds, enforces) && !slices.Contains(ids, builtin.ID()) {
			ids = append(ids, builtin.ID())
		}
	}
	return ids
}

// comparableTo reports whether t and other test the same statistic in the same direction: both set a maximum,
// or both a minimum.
func (t Threshold) comparableTo(other Threshold) bool {
	return t.ID() == other.ID() && t.Op.HigherIsBetter() == other.Op.HigherIsBetter()
}

// stricterThan reports whether t rejects a value that a comparable threshold accepts. rate is the workload's
// msg/s, for Relative thresholds.
func (t Threshold) stricterThan(other Threshold, rate float64) bool {
	value := t.Absolute(rate).Value
	otherValue := other.Absolute(rate).Value
	if t.Op.HigherIsBetter() {
		return value > otherValue
	}
	return value < otherValue
}
