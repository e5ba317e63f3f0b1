package report

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/profiles"
	"storebench/internal/report/page"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/system"
)

// checkBuilder builds the report of a check.
type checkBuilder struct {
	Run     *results.Run
	Verdict evaluate.Verdict
	// serverLoss is nil unless the run has tested the busiest server of a cluster.
	serverLoss *capacity.ServerLoss
	// recovery is that of the whole check, or nil.
	recovery *capacity.Recovery
}

func newCheckBuilder(run *results.Run) checkBuilder { return builderOf(run, evaluate.Run(run)) }

// builderOf is newCheckBuilder for a run that has been evaluated.
func builderOf(run *results.Run, v evaluate.Verdict) checkBuilder {
	return checkBuilder{run, v, capacity.ClusterOf(run), capacity.RecoveryOf(run.Whole())}
}

// OfCheck evaluates a check.
func OfCheck(check *results.Check) Report {
	run := check.Volumes[0]
	if run.Together() {
		return ofVolumes(check)
	}
	r := newCheckBuilder(run)
	p := r.page()
	p.Title = capitalize(targetName(run)) + " check"
	p.Figures = r.figures()
	p.Parts = append(r.summaryParts(), r.detailParts()...)
	if r.interruptedWithoutFault() { // what little was measured would only bury the answer
		p.Parts = page.Fold(p.Parts...)
	}
	fitScreen(&p)
	summary := r.summary()
	return Report{
		Page:        p,
		File:        &results.File{Check: check, Verdict: &r.Verdict.Status, Rules: evaluate.Rules},
		Summary:     summary,
		Records:     r.records(summary),
		Metrics:     r.metrics("check", summary),
		Interrupted: run.HasIncident(results.Interrupted),
	}.withServer(natsServerOf(r.Run))
}

// page returns what the reports of a check and of a plan share.
func (r checkBuilder) page() page.Page { return r.pageWith(r.worstProblem()) }

// pageWith is like page, with the problem that the answer describes.
func (r checkBuilder) pageWith(worst problem) page.Page {
	p := page.Page{
		Stamp:      stamp(&r.Run.Recording, natsServerOf(r.Run)),
		Scope:      r.scope(),
		Status:     r.Verdict.Status.String(),
		Answer:     page.Lines{{Name: statusLabel(r.Verdict.Status), Value: worst.Headline}},
		More:       "For all checks and what was not tested, add -v.",
		Checks:     r.checks(),
		Properties: r.properties(),
	}
	p.Answer = append(p.Answer, worst.lines()...)
	if r.Verdict.Status == results.Warn {
		p.Answer.Add("Expect", r.describeExpectation())
	}
	if r.Verdict.Status == results.Pass && !r.ignoresSlowReplacement() { // any other answer needs the room for its problems
		p.Answer.Add("Recovery", summarizeRecovery(r.recovery, 0))
	}
	p.Answer = append(p.Answer, r.caveats()...)
	p.Brief = worst.briefOthers()
	p.Brief.Add("Fix", worst.Fix)
	p.Brief = append(p.Brief, r.caveats()...)
	return p
}

// worstProblem describes what decides the verdict, and names the other problems. For a pass, it has only a headline.
func (r checkBuilder) worstProblem() problem {
	if r.interruptedWithoutFault() {
		return r.headlineProblem()
	}
	leading := r.leadingFinding()
	return r.headlineProblem().withOthers(leading, r.otherProblems(leading), 1)
}

// leadingFinding returns the finding that the headline is about, or the zero value if it is about none.
func (r checkBuilder) leadingFinding() evaluate.Finding {
	problems := r.Verdict.Problems()
	if len(problems) == 0 || r.lacksEvidence() {
		return evaluate.Finding{}
	}
	return leadingProblem(problems)
}

// lacksEvidence reports whether the headline is about missing evidence. A risk of data loss matters more.
func (r checkBuilder) lacksEvidence() bool {
	return r.Verdict.Status == results.Incomplete && !slices.ContainsFunc(r.Verdict.Problems(), evaluate.Finding.AboutDurability)
}

// describe puts one of the run's problems into words.
func (r checkBuilder) describe(f evaluate.Finding) problem {
	return describe(r.Run, f, r.Verdict.Problems()...)
}

// headlineProblem is worstProblem without the other problems.
func (r checkBuilder) headlineProblem() problem {
	switch {
	case r.interruptedWithoutFault():
		return problem{Headline: "The run was interrupted before it had a verdict."}
	case r.lacksEvidence():
		missing := describeMissing(r.Verdict.Missing, r.Run.Workload)
		missing.Headline = "Nothing failed, but the run lacks the evidence to qualify this " + targetName(r.Run) + "."
		return missing
	case len(r.Verdict.Problems()) > 0:
		return r.describe(r.leadingFinding())
	case r.Verdict.AssumesSeparateBackends():
		return problem{Headline: "This volume can sustain the workload, if each server has its own storage backend."}
	}
	return problem{Headline: "This " + targetName(r.Run) + " can sustain the workload."}
}

// leadingProblem returns the first of the problems. If that is a shortage, an overload of the same outcome takes its
// place, because a fix for bursts alone would leave the volume overloaded.
func leadingProblem(problems []evaluate.Finding) evaluate.Finding {
	first := problems[0]
	i := slices.IndexFunc(problems, func(f evaluate.Finding) bool { return f.IsOverload() && f.Outcome == first.Outcome })
	if i >= 0 && first.AboutShortage() {
		return problems[i]
	}
	return first
}

// caveats returns what could reverse a decision that rests on this particular run.
func (r checkBuilder) caveats() (lines page.Lines) {
	run := r.Run
	qualifies := r.Verdict.Status <= results.Warn
	if run.Gate != nil && run.Gate.Status == results.Pass { // any other gate is a problem, and has a row
		lines.Add("History", r.describeGate())
	}
	if recorded := run.Whole().Recording().VerdictBefore(r.Verdict.Status); recorded != nil {
		lines.Add("Recorded", "This run was first saved with the verdict "+statusLabel(*recorded)+".")
	}
	var caveats []string
	if qualifies && !run.ChecksCluster() && profiles.Screening(run.Profile.Duration) {
		caveats = append(caveats, "this short run is only a screening test")
	}
	if loosened := evaluate.Loosened(run); qualifies && loosened != nil {
		caveats = append(caveats, "a looser threshold on "+page.JoinNames(loosened)+" may hide a problem")
	}
	if qualifies && r.ignoresSlowReplacement() {
		caveats = append(caveats, "the verdict leaves out a replacement, in which "+describeWait(*r.recovery.Replacement))
	}
	unknownDurability := func(one *results.Run) bool {
		return one.Volume.Durability.State == system.DurabilityUnknown && one.Volume.Durability.Reason != ""
	}
	if qualifies && slices.ContainsFunc(run.Whole().Volumes, unknownDurability) {
		subject := "this volume"
		if run.Together() {
			subject = "every volume"
		}
		caveats = append(caveats, "it is unknown whether "+subject+" is durable; the details say why")
	}
	return slices.Concat(lines, sentenceLines("Caveat", caveats), sentenceLines("Assumes", r.assumed()))
}

// describePromise returns what the verdict claims about real servers. It returns "" unless the run qualifies a volume
// that is safe, and whose streams fit their limits.
func (r checkBuilder) describePromise() string {
	voids := func(f evaluate.Finding) bool { return f.AboutDurability() || f.Check().Kind == evaluate.Fit }
	if r.Verdict.Status > results.Warn || r.Run.ChecksCluster() || slices.ContainsFunc(r.Verdict.Problems(), voids) {
		return ""
	}
	promise := results.PassPromise
	if r.Verdict.Status == results.Warn {
		promise = results.WarnPromise
	}
	text := fmt.Sprintf("The workload runs without lost publishes, with acks within %g s", promise.Ack.Seconds())
	if r.Verdict.AssumesSeparateBackends() {
		text = "If each server has its own storage backend, " + uncapitalize(text)
	}
	if testedReplacement(r.Run) {
		text += ", also while a server is replaced"
	}
	if r.Run.Workload.Replicated() {
		text += fmt.Sprintf(". Streams fail over within %g s, and consumers within %g s",
			promise.StreamFailover.Seconds(), promise.ConsumerFailover.Seconds())
	}
	return text + "."
}

// describeExpectation is the short form of describePromise, for the answer of a WARN.
func (r checkBuilder) describeExpectation() string {
	if r.describePromise() == "" || r.ignoresSlowReplacement() {
		return ""
	}
	promise := results.WarnPromise
	items := []string{"No lost publishes", fmt.Sprintf("acks within %g s", promise.Ack.Seconds())}
	if r.Run.Workload.Replicated() {
		items = append(items, fmt.Sprintf("failovers within %g s", promise.ConsumerFailover.Seconds()))
	}
	return sentences(page.JoinNames(items))
}

// summaryParts returns the parts that every reader sees.
func (r checkBuilder) summaryParts() []page.Part {
	return slices.Concat(
		r.gateParts(),
		catchupParts(&r.Run.Recording),
		[]page.Part{r.latencyPart(), r.serversPart(), r.capacityPart(), r.otherProblemsPart(), r.passedPart()},
		[]page.Part{{Charts: r.mainCharts()}, page.BulletList(notesTitle, r.mainNotes()...)})
}

// detailParts returns the folded parts.
func (r checkBuilder) detailParts() []page.Part {
	parts := slices.Concat(
		r.problemParts(),
		compositionParts(&r.Run.Recording),
		[]page.Part{
			r.allChecksPart(),
			recoveryPart(r.recovery, "this volume"),
			r.serverLossPart(),
			r.timelinePart(),
			r.measurementsPart(),
			{Title: "More charts", Charts: r.otherCharts()},
			page.BulletList("What was not tested", r.notTested()...),
			page.BulletList("More notes", r.otherNotes()...),
			{Title: "Volume, machine and settings", Lines: r.environment()},
		})
	return append(page.Fold(parts...), r.histogramsPart())
}

// problemParts returns a section for each problem, except for thresholds that were not measured. A statistic
// that fails also exceeds its warning threshold, so only its most severe finding gets a section.
func (r checkBuilder) problemParts() (parts []page.Part) {
	for _, same := range results.GroupBy(r.Verdict.Problems(), statisticKey) {
		f := same[0]
		if f.Outcome != evaluate.NotMeasured {
			title := statusLabel(f.Outcome.Status()) + " " + findingTitle(f)
			parts = append(parts, page.Part{Status: f.Outcome.Status().String(), Title: title, Lines: r.problemDetails(f)})
		}
	}
	return parts
}

// problemDetails returns everything about a finding that did not pass.
func (r checkBuilder) problemDetails(f evaluate.Finding) page.Lines {
	const maxLogLines = 3
	lines := r.describe(f).lines()
	if f.Cause != nil && !f.AboutShortage() { // the statistics of a shortage are those of a saturation test
		lines.Add("Observed", strings.Join(causeEvidence(f.Cause), "; "))
	}
	lines.Add("Log", f.Exceeding.Log(maxLogLines)...)
	if f.IsThreshold() {
		lines.Add("Threshold", f.Threshold.String())
		lines.Add("Basis", f.Threshold.Source)
	}
	return lines
}

// findingKey groups the warning and the failure threshold on one statistic and scope, or the findings of one rule.
type findingKey struct{ id, scope string }

func statisticKey(f evaluate.Finding) findingKey { return findingKey{f.ID(), f.Scope} }

// interruptedWithoutFault reports whether the user ended the run before it had found anything.
func (r checkBuilder) interruptedWithoutFault() bool {
	return r.Run.HasIncident(results.Interrupted) && !slices.ContainsFunc(r.Verdict.Findings, evaluate.Finding.IsFault)
}
