package planreport

// This file has the report of plan on a saved check: whether its volumes could take another load.

import (
	"slices"
	"strconv"
	"strings"

	"storebench/internal/profiles/workload"
	"storebench/internal/report"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/volumetype"
)

// whatIfBuilder builds the report of a capacity.WhatIf.
type whatIfBuilder struct {
	capacity.WhatIf
	check *results.Check
	// checked is the verdict of the whole check.
	checked     results.Status
	assumptions []string
}

// OfWhatIf returns the report of capacity.NewWhatIf, or its error. assumptions are those about the other load.
func OfWhatIf(check *results.Check, req capacity.Request, assumptions []string) (report.Report, error) {
	answer, err := capacity.NewWhatIf(check, req)
	if err != nil {
		return report.Report{}, err
	}
	r := whatIfBuilder{answer, check, evaluate.OfCheck(check).Verdict.Status, assumptions}
	worst := r.worstProblem()
	summary := r.summary(worst)
	result := report.OfPage(r.page(worst), summary, r.Status)
	result.Checks[0].Message = worst.Headline()
	if r.Forecast.Status() == results.Warn { // --fail-on warn must see that behind an unknown answer
		result.Checks = append(result.Checks, page.Check{Group: result.Title, Name: "runs out", Outcome: page.Warned})
	}
	result.Records = r.records()
	result.Metrics = checkreport.VerdictMetrics("what-if", check.Recording(), checkreport.SummaryJSON{Verdict: r.Status})
	result.Metrics.Add(report.RequiredIOPSGauge, nil, &r.After.IOPS.Required)
	result.Metrics.Add(report.RequiredThroughputGauge, nil, &r.After.Throughput.Required)
	return result, nil
}

func (r whatIfBuilder) page(worst checkreport.Problem) page.Page {
	p := page.Page{
		Title: "Capacity for another load", Stamp: report.Stamp(r.check.Recording(), report.NATSServerOf(r.Checked)),
		Scope: r.scope(), Status: r.Status.String(), Ticket: true,
		Answer: append(page.Lines{{Name: r.label(), Value: worst.Headline()}}, worst.Lines()...),
		More:   "For each need, the restart times and the Helm values, add -v.",
	}
	if r.Status <= results.Warn {
		p.Answer.Add("Recovery", checkreport.SummarizeRecovery(r.Recovery, results.PassPromise.Ack))
		p.Answer.Add("Next", "Confirm that with a check of this load.")
	}
	p.Answer = append(p.Answer, prose.SentenceLines("Assumes", r.assumptions)...)
	input := page.Part{Title: "The other load", Lines: prose.WorkloadLines(r.Changed.Workload)}
	p.Parts = slices.Concat(
		[]page.Part{r.situationsPart()}, growthPartsOf(r.Forecast, "measured volume"),
		page.Fold(r.needsPart(), checkreport.RecoveryPart(r.Recovery, "this volume"), input))
	return p
}

// scope returns the volumes and both loads.
func (r whatIfBuilder) scope() (lines page.Lines) {
	name, volumes := "Volume", r.Checked.VolumeName()
	if others := len(r.check.Volumes) - 1; others > 0 {
		name = "Volumes"
		volumes += " and " + strconv.Itoa(others) + " more"
	}
	lines.Add(name, volumes+", as measured on "+r.check.Recording().Started.Format("2006-01-02")+" ("+prose.StatusLabel(r.checked)+")")
	before, after := serverSettings(r.Checked.Workload), serverSettings(r.Changed.Workload)
	unlike := func(own, other []string) string {
		return strings.Join(slices.DeleteFunc(slices.Clone(own), func(s string) bool { return slices.Contains(other, s) }), ", ")
	}
	lines.Add("What if", page.JoinNonEmpty(prose.WorkloadSummary(r.Changed.Workload)[0].Value, unlike(after, before)))
	lines.Add("Checked", page.JoinNonEmpty(prose.WorkloadSummary(r.Checked.Workload)[0].Value, unlike(before, after)))
	return lines
}

// serverSettings returns the settings of a server, and the size of its store, which WorkloadSummary leaves out.
func serverSettings(w workload.Workload) []string {
	s := w.Server
	settings := []string{
		"sync_interval " + s.SyncInterval.String(), prose.WithPrefix("cipher ", s.Cipher), prose.WithPrefix("defaults of ", s.Version),
		"I/O semaphore " + strconv.Itoa(s.Semaphore),
	}
	if w.SizeKnown() {
		settings = append(settings, prose.FormatSpace(w.Whole().StoreSize())+" stored")
	}
	if s.HasMemoryLimit() {
		settings = append(settings, s.Memory.Human()+" of memory")
	}
	return prose.Unique(settings)
}

// comparedQuantity is a row of the comparison of two loads.
type comparedQuantity struct {
	name     string
	resource capacity.Resource
	quantity volumetype.Quantity
	amount   func(capacity.Amounts) float64
	of       func(capacity.Requirements) capacity.Requirement
}

var comparedQuantities = []comparedQuantity{
	{
		"IOPS", capacity.IOPS, volumetype.IOPS, func(a capacity.Amounts) float64 { return a.IOPS },
		func(r capacity.Requirements) capacity.Requirement { return r.IOPS },
	},
	{
		"throughput", capacity.Throughput, volumetype.Throughput, func(a capacity.Amounts) float64 { return a.Throughput },
		func(r capacity.Requirements) capacity.Requirement { return r.Throughput },
	},
	{
		"median fsync", capacity.FsyncLatency, volumetype.FsyncLatency, func(a capacity.Amounts) float64 { return a.FsyncLatency },
		func(r capacity.Requirements) capacity.Requirement { return r.FsyncLatency },
	},
	{
		"size", capacity.Space, volumetype.Size, func(a capacity.Amounts) float64 { return a.Size },
		func(r capacity.Requirements) capacity.Requirement {
			if r.Size.Required == 0 { // some streams have an unknown size
				return r.MinSize
			}
			return r.Size
		},
	},
}

// situationOfPurpose names the needs that are rows of a check's table of situations.
var situationOfPurpose = map[capacity.Purpose]capacity.SituationKind{
	capacity.ForSteadyLoad:  capacity.SteadyIOPS,
	capacity.ForWriteback:   capacity.WritebackBurst,
	capacity.ForElection:    capacity.Failover,
	capacity.ForReplacement: capacity.Replacement,
}

// comparedNeed is a row of the table of situations.
type comparedNeed struct {
	comparedQuantity
	purpose capacity.Purpose
}

// comparedNeeds returns the needs of the situations, and then any other need that decides a quantity.
func (r whatIfBuilder) comparedNeeds() []comparedNeed {
	iops, throughput := comparedQuantities[0], comparedQuantities[1]
	needs := []comparedNeed{
		{iops, capacity.ForSteadyLoad}, {throughput, capacity.ForSteadyLoad}, {throughput, capacity.ForWriteback},
		{iops, capacity.ForElection}, {throughput, capacity.ForReplacement},
	}
	for _, q := range comparedQuantities {
		decides := comparedNeed{q, q.of(r.After).DecidedBy}
		if !slices.ContainsFunc(needs, func(n comparedNeed) bool { return n.resource == q.resource && n.purpose == decides.purpose }) {
			needs = append(needs, decides)
		}
	}
	return slices.DeleteFunc(needs, func(n comparedNeed) bool { return n.of(r.After).Of(n.purpose) == 0 })
}

// title returns the name of the row.
func (n comparedNeed) title() string {
	kind, isSituation := situationOfPurpose[n.purpose]
	switch {
	case n.resource == capacity.FsyncLatency, n.resource == capacity.Space:
		return n.name
	case n.purpose == capacity.ForThroughput:
		return "IOPS for that throughput"
	case isSituation:
		return checkreport.SituationNames[kind]
	}
	return n.purpose.Name()
}

// used returns the fraction of what the volume has that an amount takes, or 0 if either is unknown.
func (n comparedNeed) used(amount, has float64) float64 {
	switch {
	case amount == 0 || has == 0:
		return 0
	case n.resource == capacity.FsyncLatency:
		return has / amount
	}
	return amount / has
}

// situationsPart has the part of the volume that each load uses in each situation.
func (r whatIfBuilder) situationsPart() page.Part {
	p := page.Part{
		Title: checkreport.SituationsTitle + " on each server", Columns: []string{"Situation", "#checked", "#what if", "#needs", "#has"}, KeepTogether: true,
		Footnote: "Both loads are modeled. A load fits if it would PASS with a margin of 25%.",
	}
	if r.Checked.Together() {
		p.Columns[0] = "Situation, worst volume"
	}
	for _, n := range r.comparedNeeds() {
		unit := prose.QuantityUnits[n.quantity]
		has := n.amount(r.Volume)
		before, after := n.of(r.Before).WithoutMargin(n.purpose, n.resource), n.of(r.After).WithoutMargin(n.purpose, n.resource)
		offered := unit.Number(has)
		if slices.Contains(r.LowerBounds, n.resource) {
			offered = "≥ " + offered
		}
		outcome := r.outcomeOf(n)
		var remark string
		switch {
		case outcome == page.Failed && n.used(after, has)*workload.Margin <= 1:
			remark = "no room for bursts"
		case outcome == page.Failed && n.used(after, has) <= 1:
			remark = "no margin"
		case outcome == page.Passed && n.used(n.of(r.After).Of(n.purpose), has) > 1:
			remark = "has passed"
		}
		needs := unit.Amount(after)
		if n.resource == capacity.FsyncLatency {
			needs = "< " + needs
		}
		p.Rows = append(p.Rows, []string{
			n.title(), prose.FormatKnownUtilization(n.used(before, has)), prose.FormatKnownUtilization(n.used(after, has)), needs, offered,
		})
		p.Outcomes = append(p.Outcomes, outcome)
		p.Remarks = append(p.Remarks, remark)
	}
	for _, f := range r.distinctProblems() {
		needs, has := checkreport.FormatProblem(f)
		p.Rows = append(p.Rows, []string{prose.FindingTitle(f), "", "", needs, has})
		p.Outcomes = append(p.Outcomes, report.Outcomes[f.Outcome])
		p.Remarks = append(p.Remarks, "")
	}
	return p
}

// outcomeOf returns the mark of a row.
func (r whatIfBuilder) outcomeOf(n comparedNeed) page.CheckResult {
	required := n.of(r.After)
	exceeds := func(s capacity.Shortage) bool {
		return s.Resource == n.resource && (n.purpose == required.DecidedBy || n.used(required.Of(n.purpose), s.Offered) > 1)
	}
	switch {
	case slices.ContainsFunc(r.Short, exceeds):
		return page.Failed
	case slices.ContainsFunc(r.MayBeShort, exceeds), n.amount(r.Volume) == 0:
		return page.Inconclusive
	}
	return page.Passed
}

// needsPart has every need of both loads.
func (r whatIfBuilder) needsPart() page.Part {
	p := page.Part{
		Title: "All needs", Columns: []string{"needed for", "#checked load", "#other load"}, KeepTogether: true,
		Footnote: "The strictest need for each quantity decides.",
	}
	for _, q := range comparedQuantities {
		unit := prose.QuantityUnits[q.quantity]
		for _, n := range q.of(r.After).Needs {
			p.Rows = append(p.Rows, []string{unit.Name + ", " + n.Purpose.Name(), unit.Number(q.of(r.Before).Of(n.Purpose)), unit.Number(n.Required)})
		}
	}
	return p
}

// whatIfJSON is the summary. Its requirements have the keys of plan --requirements.
type whatIfJSON struct {
	Verdict results.Status `json:"verdict"`
	checkreport.Problem
	capacity.Requirements
	Workload workload.Workload  `json:"workload"`
	Volume   capacity.Amounts   `json:"volume"`
	Checked  checkedLoadJSON    `json:"checked"`
	Recovery *capacity.Recovery `json:"recovery,omitempty"`
	Forecast *capacity.Forecast `json:"forecast,omitempty"`
}

// checkedLoadJSON is the saved check, and what its load requires.
type checkedLoadJSON struct {
	Run     string         `json:"run"`
	Verdict results.Status `json:"verdict"`
	capacity.Requirements
}

func (r whatIfBuilder) summary(worst checkreport.Problem) whatIfJSON {
	return whatIfJSON{
		Verdict: r.Status, Problem: worst, Requirements: r.After, Workload: r.Changed.Workload, Volume: r.Volume,
		Checked: checkedLoadJSON{r.check.Recording().ID, r.checked, r.Before}, Recovery: r.Recovery, Forecast: r.Forecast,
	}
}

// records returns the CSV, whose columns are among those of the requirements.
func (r whatIfBuilder) records() [][]string {
	records := report.NewRecords([]string{"kind", "iops", "bytes_per_second", "size_bytes", "fsync_p50_ms", "month"})
	rec := r.check.Recording()
	add := func(kind string, a capacity.Amounts, month int) {
		fields := []string{
			kind, csvAmount(a.IOPS, 1), csvAmount(a.Throughput, 1), csvAmount(a.Size, 1), csvAmount(a.FsyncLatency, 1e3), strconv.Itoa(month),
		}
		records = append(records, append(fields, report.OriginFields(r.Checked.VolumeName(), rec.Labels, rec.Started)...))
	}
	add("measured", r.Volume, 0)
	add("checked", r.Before.Amounts(), 0)
	add("required", r.After.Amounts(), 0)
	if r.Forecast != nil {
		for _, m := range r.Forecast.ByMonth {
			add("month", m.Amounts, m.Month)
		}
	}
	return records
}
