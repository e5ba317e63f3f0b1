package results

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/measure"
	"storebench/profiles"
)

// Plan is how far each part of the workload could grow. Its steps are the points that were tried.
type Plan struct {
	Dimensions []Dimension `json:"dimensions"`
	// Reserve is how much room it leaves free on the volume, in bytes.
	Reserve int64 `json:"reserve_bytes,omitempty"`
}

// Dimension is a part of the workload that a plan made larger until a limit at level fail was
// no longer met, with the rest of the workload as the profile has it.
type Dimension struct {
	Name      string       `json:"name"`      // as --dimension takes it
	Title     string       `json:"title"`     // what a person reads
	Parameter string       `json:"parameter"` // of the probes
	Unit      measure.Unit `json:"unit"`
	Asked     float64      `json:"asked"`  // by the profile
	Points    []Point      `json:"points"` // in the order in which they were tried
	// Setting is what of nats.conf its figure speaks for; empty where it is none.
	Setting string `json:"setting,omitempty"`
	// With are the parameters that tell it from another dimension of the same name.
	With map[string]string `json:"with,omitempty"`
	// Extrapolate says that its steps take longer in a line with the value, and what cannot
	// be tried is extrapolated from what was.
	Extrapolate bool `json:"extrapolate,omitempty"`
	// Written says that messages have more bytes when it is larger, and limits on bytes a second ask for as much more.
	Written bool `json:"written,omitempty"`
}

// Point is a value of a dimension that a step was tried at.
type Point struct {
	Value float64 `json:"value"`
	Of    string  `json:"of"`   // title of the step with what the profile asks
	Step  string  `json:"step"` // title of the step with this value
	// Refused says why the step could not be run with this value; empty where it could.
	Refused string `json:"refused,omitempty"`
}

// planProbe stands where limits have a probe, in the findings of a plan.
const planProbe = "plan"

// Planned says whether a finding holds what a volume carries against what the profile asks.
// No user can set such a limit.
func (f Finding) Planned() bool { return f.Limit != nil && f.Limit.Probe == planProbe }

// Dimension is the one that a finding of a plan is about.
func (p *Plan) Dimension(f Finding) Dimension {
	i := slices.IndexFunc(p.Dimensions, func(d Dimension) bool {
		return f.Planned() && f.Limit.Metric == d.Name && maps.Equal(f.Limit.Labels, d.With)
	})
	if i < 0 {
		return Dimension{}
	}
	return p.Dimensions[i]
}

// Held is the finding that decides whether a step met the limits at level fail: the worst.
func Held(run *Run, title string, sure measure.Confidence) Finding {
	step, alone := run.Step(title), *run
	alone.Steps, alone.Skipped, alone.Interrupted, alone.Plan = []Step{step}, nil, false, nil
	alone.Incidents = slices.DeleteFunc(slices.Clone(run.Incidents), func(in Incident) bool {
		return in.Step != title || in.Kind == Cut // what it did until then is its figure
	})
	v := Verdict{Findings: incidents(&alone)}
	for i := range run.Profile.Limits {
		if limit := &run.Profile.Limits[i]; limit.Level == profiles.LevelFail && step.judgedBy(limit) {
			v.judgeLimit(&alone, limit, sure)
		}
	}
	worst := Finding{Status: Inconclusive, NoData: true, Reasons: []string{"no limit was judged"}}
	for i, f := range v.Findings {
		if slices.Contains(f.Reasons, behindReason) && measure.MeanLost(alone.Rounds()) < measure.CPUMuch {
			f.Status = Fail // no latency is over its bound yet, but this load is not carried
		}
		if i == 0 || f.Status > worst.Status || f.Status == worst.Status && closer(f, worst) {
			worst = f
		}
	}
	return worst
}

// closer says whether a finding has less headroom than another.
func closer(f, other Finding) bool {
	return f.Headroom != nil && (other.Headroom == nil || *f.Headroom < *other.Headroom)
}

// Trials are the values that one step was tried at. What is undecided was not carried; a larger
// or smaller value at which the user ended the run says nothing.
func (d Dimension) Trials(run *Run, of string) []Trial {
	var all []Trial
	for _, p := range d.Points {
		if p.Of != of {
			continue
		}
		held := Held(run, p.Step, measure.Final)
		if held.Name == incidentRules[Interrupted].name && p.Step != of {
			continue
		}
		all = append(all, Trial{Load: p.Value, Carried: p.Refused == "" && held.Status == Pass, Refused: p.Refused != ""})
	}
	return all
}

// GrowsWith says whether a limit asks for more when this part of the workload is larger.
func (d Dimension) GrowsWith(l profiles.Limit) bool {
	return l.Level == profiles.LevelFail && l.Op.Upward() &&
		(l.Unit == measure.BytesPerSecond && d.Written || l.Unit == measure.PerSecond && d.Unit == measure.PerSecond)
}

// inProportion is what a step carries that is judged by such a limit, which takes no more than one value; 0 for others.
func (d Dimension) inProportion(run *Run, of string) float64 {
	held := Held(run, of, measure.Final)
	if held.Limit == nil || held.Observed == nil || !d.GrowsWith(*held.Limit) {
		return 0
	}
	x := rounded(d.Asked * *held.Observed / held.Limit.Bound)
	if held.Status != Pass && x >= d.Asked { // what is undecided is not carried
		return math.Floor(d.Asked / near)
	}
	return x
}

// Edge is what a step carries.
func (d Dimension) Edge(run *Run, of string) Edge {
	if x := d.inProportion(run, of); x > 0 {
		return Edge{Carried: x, Broken: x}
	}
	return EdgeOf(d.Trials(run, of))
}

// Next is what to try with a step: see NextLoad.
func (d Dimension) Next(run *Run, of string, most float64) (load float64, more bool) {
	if d.inProportion(run, of) > 0 {
		return 0, false
	}
	return NextLoad(d.Trials(run, of), most)
}

// edge is what all steps carry, and the point where the first of them did not.
func (d Dimension) edge(run *Run) (Edge, Point) {
	whole, first := Edge{Carried: math.Inf(1), Broken: math.Inf(1)}, Point{}
	for i, p := range d.Points {
		if slices.ContainsFunc(d.Points[:i], func(earlier Point) bool { return earlier.Of == p.Of }) {
			continue
		}
		e := d.Edge(run, p.Of)
		whole.Carried = min(whole.Carried, e.Carried)
		if e.Broken < whole.Broken {
			whole.Broken, first = e.Broken, p
			if i := slices.IndexFunc(d.Points, func(q Point) bool { return q.Of == p.Of && q.Value == e.Broken }); i >= 0 {
				first = d.Points[i]
			}
		}
	}
	return whole, first
}

// capacities hold what a volume carries against what the profile asks, for each dimension.
func capacities(run *Run) []Finding {
	var all []Finding
	for _, d := range run.Plan.Dimensions {
		all = append(all, d.finding(run))
	}
	return all
}

func (d Dimension) finding(run *Run) Finding {
	limit, err := profiles.ParseLimit(fmt.Sprintf("%s.%s value >= %s", planProbe, d.Name, d.exactly(d.Asked)))
	limit.Labels, limit.Level = d.With, profiles.LevelFail
	limit.Text = limit.String()
	f := Finding{Name: limit.Text, Title: d.Words(), Topic: "capacity", Limit: &limit, Unit: d.Unit}
	if err != nil || len(d.Points) == 0 {
		f.NoData, f.Reasons = true, []string{"no data: nothing was tried"}
		return f
	}
	edge, first := d.edge(run)
	f.Status, f.High = Pass, finite(edge.Broken)
	if edge.Carried > 0 {
		f.Observed, f.Low = finite(edge.Carried), finite(edge.Carried)
		f.headroom(&limit)
	}
	switch {
	case d.Extrapolate && (math.IsInf(edge.Broken, 1) || first.Refused != ""):
		f.beyond(run, d, edge.Carried)
	case math.IsInf(edge.Broken, 1):
		f.because("no limit broke before the time was over: it may carry more")
	case first.Refused != "":
		f.High = nil
		f.because("no limit broke up to here, and more cannot be tried: %s", first.Refused)
	default:
		f.breaks(d, edge, Held(run, first.Step, measure.Final))
	}
	if edge.Carried < d.Asked && !d.Extrapolate {
		f.asAsked(run, d)
	}
	return f
}

// asAsked takes the status from the steps that did not carry what is asked: a smaller value says nothing of that.
func (f *Finding) asAsked(run *Run, d Dimension) {
	f.Status = Inconclusive
	for _, p := range d.Points {
		if p.Value == d.Asked && d.Edge(run, p.Of).Carried < d.Asked && Held(run, p.Step, measure.Final).Status == Fail {
			f.Status, f.Undecided = Fail, false
		}
	}
}

// breaks tells what ended the search: the limit that was not met first, and why.
func (f *Finding) breaks(d Dimension, edge Edge, by Finding) {
	if edge.Carried < d.Asked {
		f.Status, f.Undecided, f.NoData = by.Status, by.Undecided, by.NoData
	}
	f.Step, f.Cause, f.Change, f.Log, f.Meaning = by.Step, by.Cause, by.Change, by.Log, by.Meaning
	at, what := d.amount(edge.Broken), by.Title
	grows := by.Limit != nil && by.Observed != nil && d.GrowsWith(*by.Limit)
	if grows {
		what += ": this volume has " + measure.Amount(*by.Observed, by.Unit)
	} else if by.Limit != nil && by.Observed != nil {
		over := ""
		if by.AtLeast {
			over = "over "
		}
		what += fmt.Sprintf(": %s%s, limit %s %s", over, measure.Amount(*by.Observed, by.Unit), by.Limit.Op, measure.Amount(by.Limit.Bound, by.Unit))
	}
	switch {
	case by.Cause != nil && by.Cause.OfHost():
		f.High = nil
		f.because("at %s: %s; %s", at, what, unclear(*by.Cause))
	case slices.Contains(by.Reasons, behindReason):
		f.because("at %s: %s", at, behindWords)
	case by.Status == Fail || grows && by.Status == Pass:
		f.because("at %s: %s", at, what)
	default:
		f.because("at %s: %s, undecided, which counts as not carried (%s)", at, what, by.Reasons[0])
	}
	if edge.Carried > 0 && edge.Broken > near*near*edge.Carried+1 {
		f.Reasons[0] += "; the time was over before the values below that were tried (raise --duration)"
	}
}

// Words name the dimension, and tell it from others of its name.
func (d Dimension) Words() string {
	if len(d.With) == 0 {
		return d.Title
	}
	return d.Title + ", " + valueWords(d.With)
}

// exactly writes a value as parameters and limits take it.
func (d Dimension) exactly(x float64) string {
	if d.Unit == measure.Bytes {
		return measure.Size(x).String()
	}
	text := strconv.FormatFloat(x, 'f', -1, 64)
	if d.Unit == measure.PerSecond {
		text += "/s"
	}
	return text
}

// Text is a value of the dimension as its parameter takes it.
func (d Dimension) Text(x float64) string { return strings.TrimSuffix(d.exactly(x), "/s") }

// amount writes a value of the dimension for a person.
func (d Dimension) amount(x float64) string {
	if d.Unit == measure.Count {
		return measure.Number(x) + " " + d.Name
	}
	return measure.Amount(x, d.Unit)
}

// valueWords formats parameter values, such as "concurrency 64, size 4 KiB".
func valueWords(at map[string]string) string {
	var words []string
	for _, name := range slices.Sorted(maps.Keys(at)) {
		words = append(words, name+" "+measure.Readable(at[name]))
	}
	return strings.Join(words, ", ")
}
