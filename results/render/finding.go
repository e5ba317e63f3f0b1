package render

import (
	"cmp"
	"fmt"
	"strings"

	"storebench/internal/metrics"
	"storebench/internal/page"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/evaluate"
)

// maxListed is how many stalls, parts or log lines a finding lists.
const maxListed = 3

// description is a finding in words. Its texts are clauses without a period, except for the Why of a threshold.
type description struct {
	evaluate.Finding
	title       string
	reasons     []string // the deciding one first
	cause       string   // the name of the cause; empty if it has none
	evidence    []string // for the cause, the strongest first
	impact, fix string
}

// describe puts a finding of run into words.
func describe(run *results.Run, f evaluate.Finding) description {
	d := description{Finding: f}
	switch f.Rule {
	case evaluate.RuleThreshold:
		d.title = thresholdTitle(f)
		d.impact = cmp.Or(f.Threshold.Why, "Your own objective is missed.")
		d.reasons = thresholdReasons(run, f)
	case evaluate.RuleIncident:
		d.describeIncident(run)
	case evaluate.RuleNoopSync:
		d.describeNoopSync()
	case evaluate.RuleSlowdown:
		d.describeSlowdown(run)
	case evaluate.RuleStalls:
		d.describeRecurringStalls(run)
	default:
		d.describeRule(run)
	}
	if f.Cause != nil {
		d.describeCause(run)
	}
	if d.fix == "" && f.Threshold != nil {
		d.fix = undecidedFix(run, f)
	}
	aboutStalls := f.Stalls != nil || f.Metric() == metrics.IOStall
	if aboutStalls && isFault(f) {
		d.fix += withPrefix("; I/O stalled at ", stallTimes(run))
	}
	if caveat := fastAcksCaveat(run, f); caveat != "" {
		d.impact = withPeriod(d.impact) + " " + caveat
	}
	return d
}

// fastAcksCaveat returns a sentence for a fault whose impact is slow acks, if those of the test cluster were fast.
// Otherwise it returns "".
func fastAcksCaveat(run *results.Run, f evaluate.Finding) string {
	blocksStreams := f.Stalls != nil || f.Metric() == metrics.IOStall || f.Metric() == metrics.WriteFullStateSync
	delaysAcks := blocksStreams || f.AboutClients() || f.AboutCapacity()
	custom := f.Threshold != nil && f.Threshold.Custom
	if !isFault(f) || !delaysAcks || custom || run.Cluster != nil {
		return ""
	}
	slowSeconds := 1.0
	if f.Stalls != nil {
		slowSeconds = f.Stalls.Length / 2
	}
	readings := run.Rounds.Readings(metrics.PublishAck)
	acks := readings.Merged()
	if acks.Count() == 0 || acks.Lost() > 0 || acks.Max() >= slowSeconds {
		return ""
	}
	seconds := readings.Of(readings[0].Subject).Elapsed()
	return "The publish ack row does not show this: it covers only " + formatWholeSeconds(seconds) + " of the run."
}

// titleWithValue returns the title, with the value and the threshold if the finding has them.
func (d description) titleWithValue() string {
	if d.Threshold == nil || d.Value == nil {
		return d.title
	}
	return fmt.Sprintf("%s: %s (threshold %s)", d.title, describeObserved(d.Finding), formatThreshold(*d.Threshold))
}

// causeWithEvidence returns the cause with at most limit items of evidence, or "" if there is none.
func (d description) causeWithEvidence(limit int) string {
	evidence := strings.Join(d.evidence[:min(limit, len(d.evidence))], "; ")
	return strings.Trim(d.cause+": "+evidence, ": ")
}

// summary returns what happened, and the cause with its strongest evidence.
func (d description) summary() string {
	what, why := d.titleWithValue(), d.causeWithEvidence(2)
	switch {
	case d.AboutDurability(), d.Rule == evaluate.RuleBaseline: // the reason begins with a name, which keeps its case
		return what + ": " + d.reasons[0]
	case d.Incident != nil && why != "":
		what += " " + d.reasons[0] // when it happened
	case d.Slowdown != nil, d.Stalls != nil:
		if what += ": " + d.reasons[0]; d.Cause.Name == cause.Unknown {
			return what
		}
	case d.Cause != nil && d.Cause.Name == cause.Unknown:
		why = "cause " + why
	}
	return withPeriod(what) + " " + capitalize(cmp.Or(why, d.reasons[0]))
}

// lines returns everything about the finding as labeled lines.
func (d description) lines() (lines page.Lines) {
	if d.Threshold != nil {
		lines.Add("Threshold", d.Threshold.String())
	}
	if d.Threshold != nil && d.Value != nil {
		lines.Add("Result", fmt.Sprintf("%s, measured for %.3g s", formatObserved(d.Finding), d.Readings.Elapsed()))
	}
	lines.Add("Reason", strings.Join(d.reasons, "; "))
	lines.Add("Cause", d.causeWithEvidence(len(d.evidence)))
	lines.Add("Log", d.Missed.Log(maxListed)...)
	lines.Add("Impact", d.impact)
	lines.Add("Fix", d.fix)
	if d.Threshold != nil {
		lines.Add("Basis", d.Threshold.Source)
	}
	return lines
}

// oneLine returns the value, the threshold and the cause.
func (d description) oneLine() string {
	items := []string{strings.Join(d.reasons, "; ")}
	if t := d.Threshold; t != nil {
		if d.Value != nil {
			items[0] = "observed " + describeObserved(d.Finding)
		}
		items = append(items, "threshold "+formatThreshold(*t))
	}
	if d.Cause != nil {
		items = append(items, "cause "+string(d.Cause.Name))
	}
	return strings.Join(items, ", ")
}

// outcomeLabels are the values of outcomeLabel, in the order of a report.
var outcomeLabels = []string{"failed", "warned", "inconclusive", "passed", "not measured", "skipped"}

func outcomeLabel(o evaluate.Outcome) string {
	if o == evaluate.Undecided {
		o = evaluate.Inconclusive
	}
	return strings.ReplaceAll(string(o), "-", " ")
}

func isFault(f evaluate.Finding) bool {
	return f.Outcome == evaluate.Failed || f.Outcome == evaluate.Warned
}

// rowKey is the same for the findings about one metric and subject, or of one other rule.
func rowKey(f evaluate.Finding) [2]string {
	return [2]string{cmp.Or(string(f.Metric()), f.ID()), f.Subject}
}

// statisticKey is like rowKey, but tells the statistics of a metric apart.
func statisticKey(f evaluate.Finding) [2]string { return [2]string{f.ID(), f.Subject} }

// firstOfEach keeps the first of the findings with the same key.
func firstOfEach(findings []evaluate.Finding, key func(evaluate.Finding) [2]string) (first []evaluate.Finding) {
	for _, same := range results.GroupBy(findings, key) {
		first = append(first, same[0])
	}
	return first
}
