package profiles

import (
	"slices"

	"storebench/profiles/workload"
)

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
