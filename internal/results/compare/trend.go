package compare

import (
	"cmp"
	"encoding/json"
	"slices"

	"storebench/internal/profiles/workload"
	"storebench/internal/results"
)

// trendSchemaVersion is the version of a trend's JSON encoding.
const trendSchemaVersion = 2

// Trend lists the runs of a history by volume and date. It has no verdict.
type Trend struct {
	Schema int          `json:"trend_schema"`
	Tool   results.Tool `json:"tool"`
	// Volumes are sorted by name.
	Volumes []VolumeTrend `json:"volumes"`
	// Unreadable has the files that were left out. The caller sets it.
	Unreadable []string `json:"unreadable,omitempty"`
}

// VolumeTrend is the runs of one volume or storage class.
type VolumeTrend struct {
	Name string
	// Runs has at least one run, the oldest first. Each has a Gate, but no Settings.
	Runs []Entry
	// Workload is that of the latest run.
	Workload workload.Workload
}

// MarshalJSON encodes the name and the runs, each with its results.ReportedGate.
func (v VolumeTrend) MarshalJSON() ([]byte, error) {
	type run struct {
		Entry
		Gate *results.ReportedGate `json:"gate"`
	}
	var runs []run
	for _, e := range v.Runs {
		runs = append(runs, run{e, e.Gate.Reported()})
	}
	return json.Marshal(map[string]any{"name": v.Name, "runs": runs})
}

// NewTrendSource returns a source that only NewTrend can use. A history may hold hundreds of runs, so it evaluates
// the run at once, and keeps none of its measurements.
func NewTrendSource(check *results.Check, file string) SavedRun {
	withoutRounds := *check.Volumes[0]
	withoutRounds.PartOf = nil
	withoutRounds.Recording = *check.Recording()
	withoutRounds.Rounds = nil
	s := NewSavedRun(withoutRounds.Whole(), file)
	s.entry = new(NewEntry(check, file))
	return s
}

// trendEntry evaluates the run, unless NewTrendSource has done so.
func (s SavedRun) trendEntry() Entry {
	if s.entry != nil {
		return *s.entry
	}
	return NewEntry(s.Run.Whole(), s.File)
}

// NewTrend evaluates the runs, and returns their trend.
func NewTrend(sources []SavedRun, tool results.Tool) *Trend {
	entries := make([]Entry, len(sources))
	inParallel(len(sources), func(i int) { entries[i] = sources[i].trendEntry() })
	h := NewHistory(entries)
	t := &Trend{Schema: trendSchemaVersion, Tool: tool}
	nameOf := func(e Entry) string { return nameWithFork(e.Volume, e.Fork) }
	for _, runs := range results.GroupBy(h.entries, nameOf) {
		for i := range runs {
			runs[i] = runs[i].withoutSettings()
		}
		v := VolumeTrend{Name: nameOf(runs[0]), Runs: runs}
		latest := slices.IndexFunc(sources, func(s SavedRun) bool { return s.Run.ID == v.Latest().ID })
		v.Workload = sources[latest].Run.Workload
		t.Volumes = append(t.Volumes, v)
	}
	slices.SortFunc(t.Volumes, func(a, b VolumeTrend) int { return cmp.Compare(a.Name, b.Name) })
	return t
}

// Latest returns the newest run.
func (v VolumeTrend) Latest() Entry { return v.Runs[len(v.Runs)-1] }

// WasRepeated reports whether a second run has replaced the verdict of e.
func (v VolumeTrend) WasRepeated(e Entry) bool {
	return slices.ContainsFunc(v.Runs, func(other Entry) bool {
		return other.Gate.FirstRun != nil && other.Gate.FirstRun.ID == e.ID
	})
}

// RegressedSince returns the first of the regressed runs that no pass has followed, and whether there is one.
// A regression that CPU contention may explain does not count.
func (v VolumeTrend) RegressedSince() (first Entry, found bool) {
	for _, e := range slices.Backward(v.Runs) {
		if e.Verdict <= results.Warn && !e.Regressed() {
			break
		}
		confirmed := e.Gate.Status == results.Fail
		if e.Regressed() && (confirmed || !e.Disturbed) {
			first = e
			found = true
		}
	}
	return first, found
}
