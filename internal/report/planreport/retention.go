package planreport

import (
	"fmt"

	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/volumetype"
	"storebench/internal/text/units"
)

// describeRetention returns the worst cut of a max_age and what would keep it, or "".
func (r Requirements) describeRetention() string {
	if r.Retention == nil {
		return ""
	}
	cuts := r.Retention.Cuts
	remedy := "To keep max_age, " + evaluate.RaiseStreamLimits(cuts[0].RetentionCut)
	if others := len(cuts) - 1; others > 0 {
		remedy += ". Raise the limits of " + units.Plural(others, "more group") + " of streams too"
	}
	return prose.Sentences(r.describeCut(cuts[0]), remedy, r.describeSizeForRetention())
}

// describeSizeForRetention returns the volume that holds the streams after their limits are raised, or "" if that is unknown.
func (r Requirements) describeSizeForRetention() string {
	if r.Retention.Size == 0 {
		return ""
	}
	return "Each server then needs " + prose.QuantityUnits[volumetype.Size].Amount(r.Retention.Size)
}

// describeCut returns from when a limit cuts a max_age, and how far.
func (r Requirements) describeCut(cut capacity.Cut) string {
	streams := evaluate.CutStreams(cut.RetentionCut)
	effect := fmt.Sprintf("%s cuts the retention of %s", cut.Limit, streams)
	if cut.RefusesPublishes {
		effect = fmt.Sprintf("publishes to %s are refused at %s, because of discard new", streams, cut.Limit)
	}
	planned := "at this load"
	if months := r.request.Growth.Months; months > 0 {
		planned = fmt.Sprint("in month ", months)
	}
	switch {
	case cut.Month > 0:
		return fmt.Sprintf("From month %d, %s. That limit holds %s %s.", cut.Month, effect, evaluate.DescribeKept(cut.RetentionCut), planned)
	case cut.IsNew:
		return fmt.Sprintf("With the new load, %s. That limit holds %s %s.", effect, evaluate.DescribeKept(cut.RetentionCut), planned)
	}
	today := cut.RetentionCut
	today.Kept = cut.KeptToday
	text := fmt.Sprintf("At today's load, %s. That limit holds %s", effect, evaluate.DescribeKept(today))
	if later := units.FormatEstimate(cut.Kept); later != units.FormatEstimate(cut.KeptToday) {
		text += ", and " + later + " " + planned
	}
	return text + "."
}

// retentionPart lists the cuts if there are several.
func (r Requirements) retentionPart() page.Part {
	const maxRows = 20
	if r.Retention == nil || len(r.Retention.Cuts) < 2 {
		return page.Part{}
	}
	p := page.Part{
		Title: "Retention", Columns: []string{"streams", "cut from", "the limit holds", "to keep max_age"},
		KeepTogether: true, Visibility: page.Verbose,
	}
	if months := r.request.Growth.Months; months > 0 {
		p.Title += fmt.Sprint(" in month ", months)
	}
	cuts := r.Retention.Cuts
	for _, cut := range cuts[:min(len(cuts), maxRows)] {
		holds := evaluate.DescribeKept(cut.RetentionCut)
		if cut.RefusesPublishes {
			holds += ", and refuses publishes"
		}
		from := "now"
		if cut.Month > 0 {
			from = fmt.Sprint("month ", cut.Month)
		}
		p.Rows = append(p.Rows, []string{cut.Group, from, holds, evaluate.RaiseStreamLimits(cut.RetentionCut)})
	}
	var omitted string
	if len(cuts) > maxRows {
		omitted = "The JSON has all " + units.Plural(len(cuts), "group")
	}
	p.Footnote = prose.Sentences(r.describeSizeForRetention(), r.describeCostOfRetention(), omitted)
	return p
}
