package compare

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/results"
	"storebench/results/measure"
)

// Baseline is an earlier run that serves as the reference of a running check.
type Baseline struct {
	Run *results.Run
	// Threshold is the fraction by which a metric may be worse; 0.2 is 20%.
	Threshold float64
}

// CheckCompatible returns an error unless the baseline is a completed check with the workload of run, made
// on the same kind of machine.
func (b *Baseline) CheckCompatible(run *results.Run) error {
	if b.Run.Kind() != results.Check || b.Run.Interrupted {
		return errors.New("the baseline is not a completed check")
	}
	var mismatches []string
	for _, s := range slices.Concat(settings, stepParameters([]*results.Run{b.Run, run})) {
		if old, now := s.get(b.Run), s.get(run); s.essential && old != now {
			mismatches = append(mismatches, fmt.Sprintf("%s is %s, was %s", s.name, now, old))
		}
	}
	if len(mismatches) > 0 {
		return fmt.Errorf("the baseline does not match this run (%s): record a new one, or use storebench compare", strings.Join(mismatches, "; "))
	}
	return nil
}

// input returns the arguments of New that compare run with the baseline.
func (b *Baseline) input(run *results.Run) ([]Group, Options) {
	groups := Sides([]Source{NewSource(b.Run, "")}, []Source{NewSource(run, "")})
	return groups, Options{Tool: run.Tool, Reference: groups[0].Name, Threshold: &b.Threshold}
}

// Compare returns the comparison of run with the baseline.
func (b *Baseline) Compare(run *results.Run) (*Comparison, error) { return New(b.input(run)) }

// test is Compare without the verdicts, which the gate does not need.
func (b *Baseline) test(run *results.Run) (*Comparison, error) {
	c := newComparison(b.input(run))
	return c, c.testAgainstReference()
}

// Apply records the outcome of the regression gate in run. Anything but a pass becomes an
// incident, so that it counts in the verdict whenever the saved run is evaluated.
func (b *Baseline) Apply(run *results.Run) {
	incident := results.Incident{Kind: results.BaselineInconclusive, At: time.Now().UTC()}
	switch c, err := b.test(run); {
	case err != nil:
		incident.Detail = err.Error()
	case *c.Status == results.Pass:
		note := fmt.Sprintf("no regression of more than %g%% from the baseline of %s was detected", 100*b.Threshold, b.Run.Started.Format(time.DateOnly))
		if names := c.Insensitive(); names != nil {
			note += ", but these runs could have missed one in " + strings.Join(names, ", ")
		}
		run.Notes = append(run.Notes, note)
		return
	case len(c.ChangesWith(results.Fail)) > 0:
		incident.Kind, incident.Detail = results.Regressed, "changed: "+summarize(c.ChangesWith(results.Fail))
	case len(c.ChangesWith(results.Inconclusive)) > 0:
		incident.Detail = "changed: " + summarize(c.ChangesWith(results.Inconclusive))
	case len(c.Candidates[1].Unmatched) > 0:
		incident.Detail = "measured in only one of the two runs: " + strings.Join(c.Candidates[1].Unmatched, ", ")
	default:
		incident.Detail = "one of the two runs skipped or did not finish a step"
	}
	run.Incidents = append(run.Incidents, incident)
}

// summarize lists changes in one line.
func summarize(changes []Change) string {
	var items []string
	for _, x := range changes {
		item := fmt.Sprintf("%s is %s, was %s", x.Name, measure.FormatFixed(x.New.Median, x.Unit), measure.FormatFixed(x.Base.Median, x.Unit))
		if x.Outcome != Worse {
			item += " (" + string(x.Outcome) + ")"
		}
		items = append(items, item)
	}
	return strings.Join(items, "; ")
}
