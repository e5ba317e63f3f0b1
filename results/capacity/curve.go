package capacity

import (
	"cmp"
	"slices"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// Curve is how a latency grew with a dimension of a plan, with the limit at level fail on it that
// was not met first, or was closest.
type Curve struct {
	Dimension results.Dimension
	Step      string // title of the step with what is asked
	Metric    string
	Limit     profiles.Threshold
	Points    []CurvePoint // the smallest value first
	Sustained float64      // the largest value that was carried; 0 where none was
	Knee      float64      // above it the latency grows much faster than the value; 0 where it does not
}

// CurvePoint is what was measured at a value of the dimension, in seconds.
type CurvePoint struct {
	Value, P99 float64
	Judged     float64 // what the limit is about, in the worst round
}

// Curves are those of a plan, one for each dimension in which a latency was judged.
func Curves(run *results.Run, evaluate StepEvaluator) []Curve {
	var all []Curve
	if run.Plan != nil {
		for _, d := range run.Plan.Dimensions {
			if c := (Search{d, run, evaluate}).curve(); len(c.Points) > 1 {
				all = append(all, c)
			}
		}
	}
	return all
}

func (s Search) curve() Curve {
	edge, first := s.edge()
	at := results.Point{} // where the limit is looked for: where one broke, else the largest value
	for _, p := range s.Points {
		if len(s.Run.Step(p.Step).Measurements) > 0 && at.Step != first.Step && (p.Step == first.Step || p.Value >= at.Value) {
			at = p
		}
	}
	c := Curve{Dimension: s.Dimension, Step: at.BaseStep, Sustained: edge.Sustained}
	broke := s.Run.Step(at.Step)
	finding := s.Evaluate(s.Run, at.Step, measure.Final)
	for _, limit := range s.Run.Profile.Thresholds {
		for _, m := range broke.Measurements {
			judged := limit.Level == profiles.LevelFail && m.Unit == measure.Seconds && !limit.Op.HigherIsBetter() && limit.Matches(broke.Subject(m))
			if judged && (c.Metric == "" || finding.Threshold != nil && finding.Threshold.Text == limit.Text) {
				c.Metric, c.Limit = m.Metric, limit
			}
		}
	}
	for _, p := range s.Points {
		if p.BaseStep == at.BaseStep && c.Metric != "" {
			c.add(s.Run.Step(p.Step), p.Value)
		}
	}
	slices.SortStableFunc(c.Points, func(a, b CurvePoint) int { return cmp.Compare(a.Value, b.Value) })
	c.Knee = kneeOf(c.Points)
	return c
}

// add adds what a step measured. A value that was tried again counts as the last time.
func (c *Curve) add(step results.Step, value float64) {
	for _, m := range step.Measurements {
		whole := measure.MergedRounds(m.Rounds)
		if m.Metric != c.Metric || !c.Limit.Matches(step.Subject(m)) || whole.Count()+whole.Lost() == 0 {
			continue
		}
		p := CurvePoint{Value: value}
		p.P99, _ = whole.QuantileOfAll(.99)
		for _, r := range m.Rounds {
			if x, ok := results.StatOf(c.Limit.Stat, r); ok && x > p.Judged {
				p.Judged = x
			}
		}
		c.Points = slices.DeleteFunc(c.Points, func(earlier CurvePoint) bool { return earlier.Value == value })
		c.Points = append(c.Points, p)
		return
	}
}

// kneeOf is the value with the most load for its latency (Kleinrock's power; in open loop the
// load is the throughput). Where the largest value has at least half of that there is no knee: the
// latency grows with the load, as a restart does.
func kneeOf(points []CurvePoint) float64 {
	power := func(p CurvePoint) float64 { return p.Value / p.P99 }
	if len(points) == 0 {
		return 0
	}
	best := slices.MaxFunc(points, func(a, b CurvePoint) int { return cmp.Compare(power(a), power(b)) })
	if power(points[len(points)-1]) >= power(best)/2 {
		return 0
	}
	return best.Value
}
