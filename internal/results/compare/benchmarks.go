package compare

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"storebench/internal/results"
	"storebench/internal/results/measure"
)

// benchmarksSchemaVersion is the version of the JSON encoding of Benchmarks.
const benchmarksSchemaVersion = 1

// ErrNoCommonRow is returned for benchmarks that have nothing in common.
var ErrNoCommonRow = errors.New("nothing to compare: the benchmarks have no operation with equal settings; " +
	"run them with the same --probe, --concurrency, --io-semaphore, --size, --cipher and workload")

// Benchmarks is a comparison of benchmarks. It has no verdict.
type Benchmarks struct {
	Schema int          `json:"bench_comparison_schema"`
	Tool   results.Tool `json:"tool"`
	// Fastest is the candidate that is clearly faster than each other one, of at least two that are not RuledOut. It is
	// empty if there is none, if settings are Unequal, or if a candidate is Unfinished.
	Fastest    string  `json:"fastest,omitempty"`
	Candidates []Group `json:"candidates"`
	// Rows are the operations that at least two candidates measured with equal settings. Each latency is that of all
	// the runs of its candidate.
	Rows []Overlay `json:"rows"`
	// Unmatched are the operations that only one candidate measured.
	Unmatched []Overlay `json:"unmatched,omitempty"`
	// Contrasts compare each other candidate with the reference. Without one, they compare it with the fastest
	// candidate, or else with the first.
	Contrasts   []Contrast   `json:"contrasts"`
	Differences []Difference `json:"differences,omitempty"`
	// Unequal are the Differences that may explain why a candidate is faster.
	Unequal []Difference `json:"unequal_settings,omitempty"`
	// Warnings are set by the caller.
	Warnings []string `json:"warnings,omitempty"`
}

// settingsOfRows are the settings of a workload that each row of a benchmark overrides.
var settingsOfRows = []string{"server.cipher", "server.max_concurrent_io", "streams.size"}

// NewSavedBench returns the source for a benchmark saved in file. Its Run has only the recording and the workload,
// which is enough to group it by volume.
func NewSavedBench(b *results.Bench, file string) SavedRun {
	s := NewSavedRun((&results.Run{Recording: b.Recording, Workload: b.Workload}).Whole(), file)
	s.Bench = b
	s.Failure = b.Failure()
	return s
}

// ByRun returns a group for each run of g, named by its file.
func (g Group) ByRun() (groups []Group) {
	for _, s := range g.Runs {
		groups = append(groups, Group{Name: cmp.Or(s.File, s.ID), Labels: g.Labels, Runs: []SavedRun{s}})
	}
	return groups
}

func (g Group) hasFailure() bool {
	return slices.ContainsFunc(g.Runs, func(s SavedRun) bool { return s.Failure != nil })
}

// RuledOut reports whether the volume of a group of benchmarks has failed or may lose data, so that its speed does not
// matter.
func (g Group) RuledOut() bool {
	return slices.ContainsFunc(g.Runs, func(s SavedRun) bool {
		return s.Run.HasIncident(results.VolumeFaults...) || s.Run.Volume.Durability.State.AtRisk()
	})
}

// Unfinished reports whether one of a group's benchmarks ended early, and nothing rules out its volume.
func (g Group) Unfinished() bool { return g.hasFailure() && !g.RuledOut() }

// NewBenchmarks compares groups of benchmarks. Of the options, it uses only Tool and Reference. It returns an error if
// a run is given twice, if the reference does not exist, or if no two groups have a row in common although no run
// failed.
func NewBenchmarks(groups []Group, o Options) (*Benchmarks, error) {
	if err := checkDistinct(groups); err != nil {
		return nil, err
	}
	var names []string
	for _, g := range groups {
		names = append(names, g.Name)
	}
	if o.Reference != "" && !slices.Contains(names, o.Reference) {
		return nil, unknownReference(o.Reference, names)
	}

	b := &Benchmarks{
		Schema: benchmarksSchemaVersion, Tool: o.Tool, Candidates: groups, Differences: benchDifferences(groups),
		Unequal: unequalSettings(groups, settingsOfRows...),
	}
	for _, row := range benchOverlays(groups) {
		if len(row.Latencies) > 1 {
			b.Rows = append(b.Rows, row)
		} else {
			b.Unmatched = append(b.Unmatched, row)
		}
	}
	if b.Rows == nil && !slices.ContainsFunc(groups, Group.hasFailure) {
		return nil, ErrNoCommonRow
	}
	b.Fastest = b.fastest()
	reference := cmp.Or(o.Reference, b.Fastest, names[0])
	for _, name := range names {
		if name != reference {
			b.Contrasts = append(b.Contrasts, contrastOf(b.Rows, name, reference))
		}
	}
	return b, nil
}

// measuredCase is a test case of one benchmark with its rounds.
type measuredCase struct {
	candidate string
	operation Operation
	workload  string // empty unless the test case ran the workload
	// inPageCache keeps results.Bench.CachedBlockWrites apart from block writes that reached the volume.
	inPageCache bool
	rounds      measure.Rounds
}

// measuredCases returns the test cases of a benchmark that attempted any operation.
func measuredCases(candidate string, b *results.Bench) (cases []measuredCase) {
	for _, benchCase := range b.Cases {
		c := measuredCase{
			candidate: candidate,
			operation: Operation{Probe: benchCase.Probe, Metric: benchCase.Metric, Settings: benchCase.Settings},
			rounds:    b.Rounds.OfStep(benchCase.Step),
		}
		c.inPageCache = benchCase.Probe == blockWriteProbe && b.CachedBlockWrites
		runsWorkload := benchCase.Concurrency == 0
		if runsWorkload {
			c.workload = fmt.Sprint(workloadSettings(b.Workload))
		}
		if c.rounds.Readings(benchCase.Metric).Merged().Attempted() > 0 {
			cases = append(cases, c)
		}
	}
	return cases
}

// benchOverlays returns an overlay for each combination of an operation and its settings.
func benchOverlays(groups []Group) (overlays []Overlay) {
	var cases []measuredCase
	for _, g := range groups {
		for _, s := range g.Runs {
			cases = append(cases, measuredCases(g.Name, s.Bench)...)
		}
	}
	type row struct {
		operation   Operation
		workload    string
		inPageCache bool
	}
	rowOf := func(c measuredCase) row { return row{c.operation, c.workload, c.inPageCache} }
	for _, sameRow := range results.GroupBy(cases, rowOf) {
		o := Overlay{Operation: sameRow[0].operation}
		for _, repeated := range results.GroupBy(sameRow, func(c measuredCase) string { return c.candidate }) {
			var rounds measure.Rounds
			for _, c := range repeated {
				rounds = append(rounds, c.rounds...)
			}
			o.Latencies = append(o.Latencies, newLatency(repeated[0].candidate, o.Metric, rounds, rounds))
		}
		overlays = append(overlays, o)
	}
	return overlays
}

// Eligible returns the names of the candidates that are not RuledOut.
func (b *Benchmarks) Eligible() (names []string) {
	for _, g := range b.Candidates {
		if !g.RuledOut() {
			names = append(names, g.Name)
		}
	}
	return names
}

// fastest returns the value of Fastest.
func (b *Benchmarks) fastest() string {
	names := b.Eligible()
	if len(names) < 2 || b.Unequal != nil || slices.ContainsFunc(b.Candidates, Group.Unfinished) {
		return ""
	}
	for _, name := range names {
		isUnbeaten := func(other string) bool { return other != name && !contrastOf(b.Rows, name, other).wins() }
		if !slices.ContainsFunc(names, isUnbeaten) {
			return name
		}
	}
	return ""
}

// benchDifferences returns the settings in which benchmarks differ. They include the version of storebench, because
// another version may measure an operation differently.
func benchDifferences(groups []Group) []Difference {
	isOtherSetting := func(d Difference) bool { return d.Setting != toolSetting }
	versions := slices.DeleteFunc(differences(groups, true), isOtherSetting)
	return append(differences(groups, false), versions...)
}
