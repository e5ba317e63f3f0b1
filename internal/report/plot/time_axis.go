package plot

import (
	"cmp"
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// TimeAxis builds the time charts of a recording.
type TimeAxis struct {
	page.TimeAxis
	rec    *results.Recording
	Events []page.Mark
}

const (
	// windowsPerRun is the resolution of a time chart.
	windowsPerRun = 200
	// maxStepSpans is the most steps that a chart labels. With more, as in a soak test, it labels none.
	maxStepSpans = 200
)

// NewTimeAxis returns an axis that covers the whole recording, with its steps, stalls and incidents.
func NewTimeAxis(rec *results.Recording) *TimeAxis {
	a := &TimeAxis{TimeAxis: page.TimeAxis{Origin: rec.Started.UTC(), To: max(1, rec.Since(rec.Ended))}, rec: rec}
	for _, r := range rec.Rounds {
		a.From = min(a.From, a.spanOf(r).From)
		a.To = max(a.To, a.spanOf(r).To)
	}
	a.addSteps()
	a.addStalls()
	a.addIncidents()
	return a
}

// NewChart returns an empty chart on the axis.
func (a *TimeAxis) NewChart(title string, unit units.Unit) *page.Chart {
	return &page.Chart{X: page.ByClock, XLabel: "time (UTC)", Unit: unit, Time: &a.TimeAxis, Events: a.Events, Title: title}
}

// windowSeconds returns the seconds that one point of a chart stands for.
func (a *TimeAxis) windowSeconds() float64 { return (a.To - a.From) / windowsPerRun }

func newSpan(from, seconds float64, label string) page.Span {
	const digits = 7
	return page.Span{From: page.RoundForJSON(from, digits), To: page.RoundForJSON(from+seconds, digits), Label: label}
}

func (a *TimeAxis) spanOf(r measure.Round) page.Span {
	return newSpan(a.rec.Since(r.Start), r.Elapsed, r.Step)
}

// stepRounds returns the rounds in order of time. It leaves out the rounds of the canary (the stall probe),
// which runs alongside the steps.
func (a *TimeAxis) stepRounds() measure.Rounds {
	ofStallProbe := func(r measure.Round) bool {
		return len(r.Measurements) == 1 && r.Measurements[0].Metric == metrics.IOStall
	}
	rounds := slices.DeleteFunc(slices.Clone(a.rec.Rounds), ofStallProbe)
	slices.SortStableFunc(rounds, func(a, b measure.Round) int { return a.Start.Compare(b.Start) })
	return rounds
}

// addSteps adds a span for each sequence of rounds of one step.
func (a *TimeAxis) addSteps() {
	for _, r := range a.stepRounds() {
		s := a.spanOf(r)
		last := len(a.Steps) - 1
		switch {
		case last >= 0 && a.Steps[last].Label == s.Label:
			a.Steps[last].To = max(a.Steps[last].To, s.To)
		case last < 0 || s.From > a.Steps[last].From:
			// Of steps that start together, only the first gets a span. The round with the totals of a
			// running cluster starts together with its workload.
			a.Steps = append(a.Steps, s)
		}
	}
	if len(a.Steps) > maxStepSpans {
		a.Steps = nil
	}
}

// addStalls shades the I/O stalls that the verdict counts. Other long operations get another color, because
// they may have queued on a volume that kept working.
func (a *TimeAxis) addStalls() {
	var stalls []page.Span
	for _, s := range evaluate.StallsOf(a.rec) {
		stalls = append(stalls, newSpan(a.rec.Since(s.Begin), s.Seconds, prose.FormatSeconds(s.Seconds)))
	}
	waits := slices.DeleteFunc(a.longOperations(), func(wait page.Span) bool {
		return slices.ContainsFunc(stalls, func(stall page.Span) bool { return isMostlyWithin(wait, stall) })
	})
	a.addShade("an operation took "+prose.FormatSeconds(measure.StallSeconds)+" or more", page.WaitColor, waits...)
	a.addShade(units.Plural(len(stalls), "I/O stall"), page.StallColor, stalls...)
}

// isMostlyWithin reports whether other covers more than half of s.
func isMostlyWithin(s, other page.Span) bool {
	overlap := min(s.To, other.To) - max(s.From, other.From)
	return overlap > (s.To-s.From)/2
}

// longOperations returns the spans in which an operation of at least measure.StallSeconds was in flight.
//
// A round records the exact times of only its longest operations, and all of these may have waited for the
// same stall. The time slices reveal the other stalls, though less precisely.
func (a *TimeAxis) longOperations() []page.Span {
	var spans []page.Span
	for _, r := range a.rec.Rounds {
		start := a.rec.Since(r.Start)
		for _, m := range r.Measurements {
			if m.Latency == nil || !m.Metric.Is(metrics.Operation) {
				continue
			}
			for _, stall := range m.Latency.Stalls {
				end := start + stall.At
				spans = append(spans, newSpan(end-stall.Seconds, stall.Seconds, ""))
			}
			for _, slice := range m.Latency.Slices() {
				if slice.Max >= measure.StallSeconds {
					end := start + slice.Start + slice.Width/2 // assumed to be the middle of the slice
					spans = append(spans, newSpan(end-slice.Max, slice.Max, ""))
				}
			}
		}
	}
	return mergeSpans(spans)
}

// mergeSpans merges overlapping spans, because many writers see the same stall.
func mergeSpans(spans []page.Span) (merged []page.Span) {
	slices.SortFunc(spans, func(a, b page.Span) int { return cmp.Compare(a.From, b.From) })
	for _, s := range spans {
		if last := len(merged) - 1; last >= 0 && s.From <= merged[last].To {
			merged[last].To = max(merged[last].To, s.To)
			continue
		}
		merged = append(merged, s)
	}
	return merged
}

func (a *TimeAxis) addShade(label, color string, spans ...page.Span) {
	if len(spans) > 0 {
		a.Shades = append(a.Shades, page.Shade{Label: label, Color: color, Spans: spans})
	}
}

// addIncidents marks the first incident of each kind, except those that only shortened a step.
func (a *TimeAxis) addIncidents() {
	kindOf := func(in results.Incident) results.IncidentKind { return in.Kind }
	for _, same := range results.GroupBy(a.rec.Incidents, kindOf) {
		in := same[0]
		at := a.rec.Since(in.At)
		onlyShortenedStep := in.Kind == results.OutOfTime || in.Kind == results.Aborted
		if onlyShortenedStep || at < a.From {
			continue
		}
		a.To = max(a.To, at)
		label := evaluate.CheckOf(string(in.Kind)).Title
		if in.Kind == results.Stalled {
			label += " detected"
			a.addHang(at, in.Step)
		}
		a.Events = append(a.Events, page.Mark{X: at, Label: label, Color: page.FailColor})
	}
}

// addHang shades the time in which a hang may have begun: from the end of the last round with a result until
// the hang was detected. The round that hung has no result, so the exact time is unknown.
func (a *TimeAxis) addHang(detected float64, step string) {
	from := a.From
	for _, r := range a.rec.Rounds {
		if end := a.spanOf(r).To; end < detected {
			from = max(from, end)
		}
	}
	length := detected - from
	a.addShade("the round that hung", page.StallColor, newSpan(from, length, "no result for "+prose.FormatWholeSeconds(length)))
	if step != "" {
		a.Steps = append(a.Steps, newSpan(from, length, step))
	}
}
