// Package compare compares groups of runs. Each group is a candidate with a verdict and key
// metrics. The candidates are ranked, or tested for changes against one of them. A History tests a new run against
// the earlier runs of its volume.
package compare

import (
	"fmt"
	"slices"
	"time"

	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

// schemaVersion is the version of a comparison's JSON encoding.
const schemaVersion = 7

// Comparison is the result of comparing any number of candidates.
type Comparison struct {
	Schema int          `json:"comparison_schema"`
	Tool   results.Tool `json:"tool"`
	// Status of a ranking is the verdict of the recommended candidate, Fail if all fail, and otherwise
	// Inconclusive. With a reference it is the status of the regression gate, and nil without a gate.
	Status *results.Status `json:"status"`
	// Recommended is the best candidate of a ranking, if it is known to sustain the workload.
	Recommended string `json:"recommended,omitempty"`
	// Reference and Threshold are copied from the Options.
	Reference string   `json:"reference,omitempty"`
	Threshold *float64 `json:"threshold,omitempty"`
	// Candidates has the reference first, then the others from best to worst.
	Candidates []*Candidate `json:"candidates"`
	// Overlays have the Metrics of the candidates by operation, with their distributions.
	Overlays []Overlay `json:"-"`
	// Contrasts compare the latencies of each other candidate with those of the first, unless the workloads differ.
	Contrasts []Contrast `json:"contrasts,omitempty"`
	// MixedWorkloads reports that the candidates ran different workloads, so that their verdicts
	// and utilizations are not comparable.
	MixedWorkloads bool         `json:"mixed_workloads,omitempty"`
	Differences    []Difference `json:"differences,omitempty"`
	// Unequal are the Differences that keep a ranking from recommending a candidate.
	Unequal []Difference `json:"unequal_settings,omitempty"`
	// Warnings, Notes and Hints are set by the caller.
	Warnings []string `json:"warnings,omitempty"`
	Notes    []string `json:"notes,omitempty"`
	Hints    []Hint   `json:"hints,omitempty"`
}

// HasReference reports whether the candidates are tested against a reference, rather than only ranked.
func (c *Comparison) HasReference() bool { return c.Reference != "" }

// Hint is a command that the user may want to run next.
type Hint struct {
	Purpose string `json:"purpose"`
	Command string `json:"command"`
}

// Group is the input for one candidate.
type Group struct {
	Name   string            `json:"name"`
	Labels map[string]string `json:"labels,omitempty"`
	Runs   []SavedRun        `json:"runs,omitempty"`
	// Reason explains why a result is missing, and Fix how to get one.
	Reason string `json:"reason,omitempty"`
	Fix    string `json:"fix,omitempty"`
	// Gate is the comparison with the group's history, if the caller sets it. With a reference, New sets it to the
	// comparison with that.
	Gate *results.Gate `json:"-"`
}

// SavedRun is a run and where it came from.
type SavedRun struct {
	Run     *results.Run `json:"-"`
	ID      string       `json:"id"`
	Started time.Time    `json:"started"`
	Path    string       `json:"path"` // on the volume
	File    string       `json:"file,omitempty"`
	// Bench is nil unless the run is a benchmark; see NewSavedBench.
	Bench *results.Bench `json:"-"`
	// Failure is set for a benchmark that did not end normally.
	Failure *results.Incident `json:"failure,omitempty"`
	// Verdict is the verdict of this run on its own. New sets it for the Runs of a candidate with a verdict.
	Verdict *results.Status `json:"verdict,omitempty"`

	entry *Entry // set by NewTrendSource
}

// NewSavedRun returns the source for a check saved in file, which may be empty. Volumes that were tested together compare
// as their worst.
func NewSavedRun(check *results.Check, file string) SavedRun {
	run := check.Volumes[0]
	if run.Together() {
		run = evaluate.OfCheck(check).Run
	}
	return SavedRun{Run: run, ID: run.ID, Started: check.Recording().Started, Path: run.Location(), File: file}
}

func runsOf(sources []SavedRun) (runs []*results.Run) {
	for _, s := range sources {
		runs = append(runs, s.Run)
	}
	return runs
}

// Options select what a comparison tests. The zero value ranks the candidates.
type Options struct {
	Tool results.Tool
	// Reference names the group that all others are tested against.
	Reference string
	// Gated makes the comparison with the reference a regression gate, which has a status.
	Gated bool
	// Threshold is the user's fraction by which a metric may be worse; 0.2 is 20%. It is nil for the default rule.
	Threshold *float64
}

// New evaluates each group as a candidate and ranks the candidates. If o names a reference, it tests the
// other candidates for changes against that one. Otherwise it recommends the best candidate, if that
// qualifies. It returns an error if a run is given twice, or if the reference does not exist or shares no
// metric with the others.
func New(groups []Group, o Options) (*Comparison, error) {
	if err := checkDistinct(groups); err != nil {
		return nil, err
	}
	c := newComparison(groups, o)
	inParallel(len(c.Candidates), func(i int) { c.Candidates[i].evaluate() })
	slices.SortStableFunc(c.Candidates, byRank)
	includeVolume := c.HasReference() // the volumes of a ranking are expected to differ in those settings
	c.Differences = differences(groups, includeVolume)
	_, workloadCount := workloadNumbers(allRuns(groups))
	c.MixedWorkloads = workloadCount > 1
	if c.HasReference() {
		if err := c.testAgainstReference(o.Gated); err != nil {
			return c, err
		}
	} else {
		c.Unequal = unequalSettings(groups)
		c.recommend()
	}
	c.overlayLatencies()
	for _, candidate := range c.Candidates {
		candidate.ReportedGate = candidate.Gate.Reported()
	}
	return c, nil
}

// newComparison returns a comparison whose candidates are not yet evaluated.
func newComparison(groups []Group, o Options) *Comparison {
	c := &Comparison{Schema: schemaVersion, Tool: o.Tool, Reference: o.Reference, Threshold: o.Threshold}
	for _, g := range groups {
		g.Runs = slices.Clone(g.Runs)
		c.Candidates = append(c.Candidates, &Candidate{Group: g})
	}
	return c
}

func allRuns(groups []Group) (runs []*results.Run) {
	for _, g := range groups {
		runs = append(runs, runsOf(g.Runs)...)
	}
	return runs
}

// checkDistinct rejects a run that is given twice: its rounds would count double, or be
// compared with themselves.
func checkDistinct(groups []Group) error {
	seen := map[string]bool{}
	for _, run := range allRuns(groups) {
		if seen[run.ID] {
			return fmt.Errorf("run %s is specified more than once", run.ID)
		}
		seen[run.ID] = true
	}
	return nil
}

// RequireAll turns a ranking into a gate that every candidate must pass: its status becomes that of
// the worst candidate instead of the best.
func (c *Comparison) RequireAll() {
	for _, candidate := range c.Candidates {
		c.Status = new(max(*c.Status, candidate.OverallStatus()))
	}
}

// VerdictStatus returns the candidate's verdict, or at best Inconclusive if any of its results is missing.
func (c *Candidate) VerdictStatus() results.Status {
	lacksSomeResult := c.Reason != ""
	switch {
	case !c.HasResult():
		return results.Inconclusive
	case lacksSomeResult:
		return max(*c.Verdict, results.Inconclusive)
	}
	return *c.Verdict
}

// OverallStatus returns the worse of VerdictStatus and the status of the candidate's gate.
func (c *Candidate) OverallStatus() results.Status {
	if c.Gate == nil {
		return c.VerdictStatus()
	}
	return max(c.VerdictStatus(), c.Gate.Status)
}
