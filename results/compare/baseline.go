package compare

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"storebench/results"
	"storebench/results/measure"
)

// Baseline is an earlier run that a check is held against.
type Baseline struct {
	Run *results.Run
	// Threshold is the change for the worse that is a regression; 0.2 is 20 %.
	Threshold float64
}

// ErrOtherBaseline is in the error of a run that a check cannot be held against.
var ErrOtherBaseline = errors.New("the baseline is of something else")

// Fits refuses a baseline that was asked for something else than a run that is about to begin, or made on another
// kind of machine: every figure would differ for that alone.
func (b *Baseline) Fits(run *results.Run) error {
	if b.Run.Kind() != results.Check || b.Run.Interrupted {
		return fmt.Errorf("%w: it is no check that ended by itself", ErrOtherBaseline)
	}
	var all []string
	for _, s := range environment {
		if old, now := s.of(b.Run), s.of(run); s.same && old != now {
			all = append(all, fmt.Sprintf("%s: %s there, %s here", s.what, cmp.Or(old, "none"), cmp.Or(now, "none")))
		}
	}
	if len(all) > 0 {
		return fmt.Errorf("%w (%s): make a new one with the flags and on the machine of this run; storebench compare tells two such runs apart all the same", ErrOtherBaseline, strings.Join(all, "; "))
	}
	return nil
}

// Undecided names the steps, by title, that further rounds could decide the comparison by. What p shows must be surer than
// that where the run may go on.
func (b *Baseline) Undecided(run *results.Run, confidence measure.Confidence) map[string]bool {
	undecided := map[string]bool{}
	c, err := b.compare(run)
	if err != nil {
		return undecided
	}
	for _, x := range c.Changes {
		if x.Open || x.Regression && x.P != nil && *x.P > 2*(1-float64(confidence)) {
			undecided[x.Step] = true
		}
	}
	return undecided
}

func (b *Baseline) compare(run *results.Run) (*Comparison, error) {
	return compareSeries(run.Tool, []*results.Run{b.Run}, []*results.Run{run}, &b.Threshold)
}

// maxListed is how many changes an incident names.
const maxListed = 6

// Apply holds a run against the baseline. What is worse, or may be, is an incident of the run, so that it counts in
// its verdict wherever the run is told; else there is a note.
func (b *Baseline) Apply(run *results.Run) {
	c, err := b.compare(run)
	var missing []string
	for _, step := range run.Measured() {
		if !step.Beside && !step.Informative && len(b.Run.Step(step.Title()).Measurements) == 0 {
			missing = append(missing, step.Title())
		}
	}
	tell := func(kind results.IncidentKind, detail string) {
		run.Incidents = append(run.Incidents, results.Incident{Kind: kind, At: time.Now().UTC(), Detail: detail})
	}
	switch {
	case err != nil:
		tell(results.Uncompared, err.Error())
	case c.Status() == results.Fail:
		tell(results.Regressed, changesInWords(c, func(x Change) bool { return x.Regression }))
	case c.Status() == results.Inconclusive:
		tell(results.Uncompared, "these look slower, and it takes more rounds or a quieter machine to say so: "+changesInWords(c, func(x Change) bool { return x.Open }))
	case len(missing) > 0:
		tell(results.Uncompared, "it measured nothing of "+strings.Join(missing, ", "))
	default:
		run.Notes = append(run.Notes, fmt.Sprintf("no figure is worse than in the baseline of %s by over %g %%, as far as can be shown", b.Run.Started.Format(time.DateOnly), 100*b.Threshold))
	}
}

// changesInWords tells the largest of some changes.
func changesInWords(c *Comparison, which func(Change) bool) string {
	var words []string
	for _, x := range c.Changes {
		if which(x) && len(words) < maxListed {
			words = append(words, fmt.Sprintf("%s %s %s %s, was %s", x.Step, x.Metric, x.Stat, measure.Amount(x.New.Median, x.Unit), measure.Amount(x.Base.Median, x.Unit)))
		}
	}
	if more := c.Count(which) - len(words); more > 0 {
		words = append(words, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(words, "; ")
}
