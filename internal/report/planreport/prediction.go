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
	"storebench/internal/results/volumetype"
)

// answer returns the verdict of today's load, and what growth does to it. brief follows the headline in a brief report.
func (r Requirements) answer() (answer, brief page.Lines) {
	answer, brief = slices.Clone(r.prediction.Answer), slices.Clone(r.prediction.Brief)
	if r.request.Growth.PerMonth == 0 {
		return answer, brief
	}
	var growth page.Lines
	growth.Add("Growth", describeForecast(r.Forecast))
	if r.Status != r.Today.Verdict.Status {
		answer[0] = page.Line{
			Name:  prose.StatusLabel(r.Status),
			Value: fmt.Sprintf("Prediction: today's load passes, but not that of month %d.", r.Forecast.Months),
		}
	}
	if len(r.Forecast.Later()) > 0 {
		last := checkreport.OfPrediction(r.Forecast.Last).Problem
		growth.Add("", prose.WithPrefix(fmt.Sprintf("For month %d, ", r.Forecast.Months), prose.Uncapitalize(last.Remedy)))
	}
	return append(answer, growth...), append(brief, growth...)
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

// describeUsable returns the least volume with which nothing fails, or "" if that is the required one.
func (r Requirements) describeUsable() string {
	usable, required := r.Usable, r.Recommended
	if usable.Amounts == required.Amounts {
		return ""
	}
	usable.Size = 0 // it is the same
	text := prose.DescribeAmounts(usable.Amounts) + ", if you accept warnings."
	if usable.MemoryLimit < required.MemoryLimit {
		text += " That takes " + prose.FormatBytes(int64(usable.MemoryLimit)) + " of memory."
	}
	return text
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
