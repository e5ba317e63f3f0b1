package render

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"storebench/internal/measure"
	"storebench/results"
	"storebench/results/page"
)

func sweepPage(r Report) page.Page {
	p := page.Page{Command: r.Run.Volume.Path, Status: r.Verdict.Status.String(), Lines: page.Lines{{Name: "SWEEP", Value: sweptSentences[r.Verdict.Status]}}}
	for _, f := range foundBy(r.Document) {
		p.Lines.Add(f.name, f.what)
	}
	p.Parts = slices.Concat(matrices(r.Document), wholes(r.Run))
	return p
}

// sweptWords say what was varied and what was not.
func sweptWords(run *results.Run) (varied, fixed string) {
	var axes []string
	rest := map[string]string{}
	if len(run.Steps) > 0 {
		maps.Copy(rest, run.Steps[0].Parameters)
	}
	for _, axis := range run.Sweep.Axes {
		axes = append(axes, axis.Parameter)
		delete(rest, axis.Parameter)
	}
	varied = fmt.Sprintf("%s: %s, %s", run.Sweep.Probe, strings.Join(axes, " × "), measure.Counted(len(run.Steps), "cell"))
	if len(run.Steps) > 0 {
		s := run.Steps[0]
		varied += fmt.Sprintf(", %s of %v each in random order", measure.Counted(s.Rounds, "round"), s.Duration)
	}
	if slices.ContainsFunc(run.Steps, func(s results.Step) bool { return s.Extended }) {
		varied += ", and more where those did not decide"
	}
	return varied, joinLabels(rest)
}

// found is what the matrix of a sweep shows: a knee, or what nats.conf should say.
type found struct {
	name, what string
	conf       string // to be pasted into nats.conf
	reason     string
}

// foundBy is what a sweep found, nothing of a check: the knees along each axis, those that
// are alike together, and the slots. Of a plan it is what its figures say for nats.conf.
func foundBy(d results.Document) []found {
	if d.Plan != nil {
		if conf := natsConf(supported(d)...); conf != "" {
			return []found{{conf: conf}}
		}
	}
	if d.Matrix == nil {
		return nil
	}
	var all []found
	switch slots := d.Matrix.Slots; {
	case slots == nil:
	case slots.Line == "":
		all = append(all, found{name: "slots", what: "cannot be recommended", reason: slots.Reason + ". More --rounds, a longer --round-duration or a quieter machine may decide it."})
	default:
		all = append(all, found{name: "slots", what: slots.Line + ", the fewest that reach 95 % of the best throughput", conf: natsConf(setting{fmt.Sprintf("max_concurrent_io: %d", slots.Enough), slots.Reason, slotsVersions})})
	}
	for _, p := range d.Matrix.Predictions {
		all = append(all, predicted(p))
	}
	if d.Sweep.Wanted != nil && len(d.Matrix.Predictions) == 0 {
		all = append(all, found{name: "predicted", what: "nothing", reason: "no cell has a latency or memory"})
	}
	for _, group := range alike(d.Matrix.Knees) {
		k, values := group[0], d.Sweep.Values(group[0].Parameter)
		f := found{name: "knee", what: "of " + kneeWords(k, len(values) > 0 && values[0] == k.Value) + rangeWords(values, group) + atWords(group), reason: k.Reason}
		if len(group) > 1 {
			f.reason = valueWords(k.At) + ": " + k.Reason
		}
		all = append(all, f)
	}
	return all
}

// predicted tells a figure that was extrapolated, or why it was not.
func predicted(p results.Prediction) found {
	what := fmt.Sprintf("with %s: %s ", valueWords(p.At), metricName(measure.Measurement{Metric: p.Metric, Labels: p.Labels}))
	e := p.Extrapolated
	if e.Value == nil {
		return found{name: "predicted", what: what + "cannot be extrapolated", reason: p.Reason}
	}
	return found{name: "predicted", what: fmt.Sprintf("%sabout %s [%s to %s], extrapolated", what, figure(e.Value, p.Unit), figure(e.Low, p.Unit), figure(e.High, p.Unit)), reason: p.Reason}
}

// alike groups knees that say the same of different values of the other axis,
// the one where most is known first.
func alike(knees []results.Knee) [][]results.Knee {
	return results.GroupBy(knees, func(k results.Knee) [3]string {
		if k.State == results.KneeUnclear {
			k.Value = "" // which says nothing then
		}
		return [3]string{k.Parameter, string(k.State), k.Value}
	})
}

// kneeWords says where a knee is; first says that it is at the axis's first value.
func kneeWords(k results.Knee, first bool) string {
	switch k.State {
	case results.KneeFound:
		if first {
			return fmt.Sprintf("%s: at %s, the smallest value", k.Parameter, k.Value)
		}
		return fmt.Sprintf("%s: at %s", k.Parameter, k.Value)
	case results.KneeBeyond:
		return fmt.Sprintf("%s: none up to %s", k.Parameter, k.Value)
	}
	return k.Parameter + ": unclear"
}

// rangeWords says which values the noise does not exclude as the knee.
func rangeWords(values []string, knees []results.Knee) string {
	low, high := len(values), -1
	for _, k := range knees {
		if k.State != results.KneeFound {
			return ""
		}
		low, high = min(low, slices.Index(values, k.Low)), max(high, slices.Index(values, k.High))
	}
	if low < 0 || high < 0 || low >= high {
		return ""
	}
	return fmt.Sprintf(" [%s to %s]", values[low], values[high])
}

// atWords names the values of the other axis that some knees were found at.
func atWords(knees []results.Knee) string {
	var names, values []string
	for _, k := range knees {
		for name, value := range k.At {
			names, values = append(names, name), append(values, value)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf(" (with %s %s)", names[0], strings.Join(values, ", "))
}

func valueWords(at map[string]string) string { return strings.ReplaceAll(joinLabels(at), "=", " ") }

// sweptSentences say whether a matrix is whole.
var sweptSentences = map[results.Status]string{
	results.Pass:         "every cell was measured; it shows where a volume saturates, and storebench check whether it sustains a workload",
	results.Warn:         "every cell was measured, with a warning",
	results.Inconclusive: "incomplete or undecided",
	results.Fail:         "the volume failed",
}
