package planreport

// This file has the verdict of a load that has not run. Its words are those of a check.

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/report"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/volumetype"
)

// answer returns the verdict of today's load, and what growth does to it. brief follows the headline in a brief report.
func (r Requirements) answer() (answer, brief page.Lines) {
	answer, brief = slices.Clone(r.prediction.Answer), slices.Clone(r.prediction.Brief)
	leading := r.leadingProblem()
	hasProblemToday := len(r.Today.Verdict.Problems()) > 0
	if hasProblemToday && leading.Rule == evaluate.RuleRetention {
		answer, brief = withoutLines(answer, "Cause", "Fix"), withoutLines(brief, "Fix") // the line Retention has both
	}
	if r.request.Growth.PerMonth == 0 {
		return answer, brief
	}
	var growth page.Lines
	growth.Add("Growth", describeForecast(r.Forecast))
	if r.Status != r.Today.Verdict.Status {
		answer[0] = page.Line{Name: prose.StatusLabel(r.Status), Value: "Prediction: today's load passes, but " + describeLaterProblem(r.Forecast) + "."}
	}
	remedy := r.lastRemedy()
	if remedy == "" || remedy == r.Remedy {
		return append(answer, growth...), append(brief, growth...)
	}
	name := ""
	if r.Checked == nil && hasProblemToday && isSolvedBySetting(leading) {
		answer, brief = withoutLines(answer, "Fix"), withoutLines(brief, "Fix") // today's value would be too low later
		name = "Fix"
	}
	growth.Add(name, fmt.Sprintf("For month %d, %s", r.Forecast.Months, prose.Uncapitalize(remedy)))
	return append(answer, growth...), append(brief, growth...)
}

// leadingProblem returns the problem that decides the verdict: that of today, or else the first that growth causes within the
// period. It returns the zero value if there is none.
func (r Requirements) leadingProblem() evaluate.Finding {
	if problems := r.Today.Verdict.Problems(); len(problems) > 0 {
		return checkreport.LeadingProblem(problems)
	}
	if r.Forecast != nil && r.Forecast.Warns != nil && r.Forecast.Warns.Month <= r.Forecast.Months {
		return r.Forecast.Warns.Finding
	}
	return evaluate.Finding{}
}

// isSolvedBySetting reports whether the fix for a problem is a higher limit in nats.conf, or more time for a start.
func isSolvedBySetting(f evaluate.Finding) bool {
	return f.Setting() != "" || f.IsFault() && f.IsThreshold() && f.AboutColdStart() && !f.Threshold.Custom
}

// lastRemedy returns what must change for the load at the end of the period, or "". A recommendation already has the volume and
// the memory for that month, so it only adds the settings.
func (r Requirements) lastRemedy() string {
	last := r.Forecast.Last
	if r.Checked != nil {
		return checkreport.OfPrediction(last).Problem.Remedy
	}
	var fixes []string
	if r.request.Volume.Size > 0 && last.Verdict.Status > results.Warn {
		fixes = append(fixes, checkreport.OfPrediction(last).Problem.Remedy)
	}
	for _, f := range last.Verdict.Problems() {
		if isSolvedBySetting(f) {
			fixes = append(fixes, prose.Capitalize(evaluate.FixOf(last.Run, f)))
		}
	}
	return prose.Sentences(prose.Unique(fixes)...)
}

// checks returns those of today's load, and one for each later problem, which --fail-on warn must see.
func (r Requirements) checks() []page.Check {
	checks := slices.Clone(r.prediction.Checks)
	if r.Forecast == nil {
		return checks
	}
	for _, f := range r.Forecast.Later() {
		name := "growth: " + prose.FindingTitle(f.WorstCase[0])
		checks = append(checks, page.Check{Group: "overall", Name: name, Outcome: report.Outcomes[f.Outcome], Message: describeForecast(r.Forecast)})
	}
	return checks
}

// volumeName names the volume of the verdict, without an article.
func (r Requirements) volumeName() string {
	given := r.request.Volume
	switch first := r.First(); {
	case r.Today.Run.Prediction != nil && r.Today.Run.Prediction.BelowRecommended:
		return "usable volume"
	case given.Size > 0:
		return strings.TrimSpace(given.Type.Name + " volume of " + prose.QuantityUnits[volumetype.Size].Amount(float64(given.Size)))
	case first.Name != "":
		return "recommended " + prose.VolumeName(first)
	}
	return "required volume"
}

// volumeAssumptions returns what the verdict assumes about the given volume.
func (r Requirements) volumeAssumptions() []string {
	given := r.request.Volume
	switch {
	case given.Size == 0, given.HasFixedRates():
		return nil
	case given.Type.Name == "":
		return []string{"the volume has the required IOPS and throughput; --volume-type adds its limits"}
	}
	return []string{"you provision the required performance, as far as the type allows"}
}

// describeUsable returns the least volume with which nothing fails, or "" if that is the required one. For a given volume, the
// verdict or its Fix says what is usable.
func (r Requirements) describeUsable() string {
	usable, required := r.Usable, r.Recommended
	if usable.Amounts == required.Amounts || r.request.Volume.Size > 0 {
		return ""
	}
	usable.Size = 0 // it is the same
	text := prose.DescribeAmounts(usable.Amounts)
	if usable.MemoryLimit < required.MemoryLimit {
		text += " (" + prose.FormatBytes(int64(usable.MemoryLimit)) + " of memory)"
	}
	return text + ", if you accept warnings."
}

// describeThresholds names the user's thresholds that do not change the requirements, and says why.
func (r Requirements) describeThresholds() string {
	var texts []string
	for _, t := range r.Unmodeled {
		texts = append(texts, fmt.Sprintf("These figures do not cover your threshold %s, which only check can evaluate.", t))
	}
	for _, t := range r.Ineffective {
		texts = append(texts, fmt.Sprintf("Your threshold %s changes no figure, because other needs decide them.", t))
	}
	return prose.Sentences(texts...)
}
