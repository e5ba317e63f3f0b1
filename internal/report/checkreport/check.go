// Package checkreport builds the report of a check. It puts findings into words, also for the reports of other commands.
package checkreport

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/report"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/system"
)

// Builder builds the report of a check.
type Builder struct {
	Run     *results.Run
	Verdict evaluate.Verdict
	// recovery is that of the whole check, or nil.
	recovery *capacity.Recovery
	// Situations are those of the whole check too.
	Situations capacity.Situations
	// whole is Verdict with the problems of any other volumes.
	whole evaluate.Verdict
	// These take many evaluations, so each is computed once, and only if a report needs it.
	fixes     func() (least, whole capacity.Fix)
	headroom  func() *capacity.Headroom
	rehearsal func() *RehearsalJSON
	// ServerLoss returns nil unless the run has tested the busiest server of a cluster.
	ServerLoss func() *capacity.ServerLoss
}

// NewBuilder evaluates a run.
func NewBuilder(run *results.Run) Builder { return BuilderOf(run, evaluate.Run(run)) }

// BuilderOf is NewBuilder for a run that has been evaluated.
func BuilderOf(run *results.Run, v evaluate.Verdict) Builder {
	judged := evaluate.Judged{Run: run, Verdict: v}
	r := Describer(run, v)
	r.headroom = sync.OnceValue(func() *capacity.Headroom { return capacity.HeadroomOf(run, v) })
	r.rehearsal = sync.OnceValue(func() *RehearsalJSON { return summarizeRehearsal(run) })
	r.ServerLoss = sync.OnceValue(func() *capacity.ServerLoss { return capacity.ClusterOf(run) })
	r.recovery = capacity.RecoveryOf(run.Whole())
	r.Situations = capacity.SituationsOf(judged, []evaluate.Judged{judged}, nil)
	return r
}

// Describer returns a Builder that only puts the findings of a verdict into words. It has no tables of its own.
func Describer(run *results.Run, v evaluate.Verdict) Builder {
	return Builder{
		Run: run, Verdict: v, whole: v, fixes: lazyFixes(run, v),
		headroom:   func() *capacity.Headroom { return nil },
		rehearsal:  func() *RehearsalJSON { return nil },
		ServerLoss: func() *capacity.ServerLoss { return nil },
	}
}

// Of evaluates a check.
func Of(check *results.Check) report.Report {
	run := check.Volumes[0]
	if run.Together() {
		return ofVolumes(check)
	}
	r := NewBuilder(run)
	p := r.Page()
	p.Title = prose.Capitalize(targetName(run)) + " check"
	p.Parts = append(r.SummaryParts(), r.DetailParts()...)
	if r.InterruptedWithoutFault() { // what little was measured would only bury the answer
		p.Parts = page.Fold(p.Parts...)
	}
	fitScreen(&p)
	summary := r.Summary()
	return report.Report{
		Page:        p,
		File:        &results.File{Check: check, Verdict: &r.Verdict.Status, Rules: evaluate.Rules},
		Summary:     summary,
		Records:     r.records(summary),
		Metrics:     r.Metrics("check", summary),
		Interrupted: run.HasIncident(results.Interrupted),
	}.WithServer(report.NATSServerOf(r.Run))
}

// Page returns what the reports of a check and of a plan share.
func (r Builder) Page() page.Page {
	p := r.pageWith(r.WorstProblem())
	p.MaxLines = VerboseHeight
	return p
}

// pageWith is like page, with the problem that the answer describes.
func (r Builder) pageWith(worst Problem) page.Page {
	answer, brief := r.answerLines(worst)
	return page.Page{
		Stamp:      report.Stamp(&r.Run.Recording, report.NATSServerOf(r.Run)),
		Scope:      r.scope(),
		Command:    r.Run.Whole().Recording().Command,
		Ticket:     true,
		Status:     r.Verdict.Status.String(),
		Answer:     append(answer, r.Caveats()...),
		Brief:      append(brief, r.Caveats()...),
		More:       "For all checks and what was not tested, add -v.",
		Checks:     r.checks(),
		Properties: r.properties(),
	}
}

// WorstProblem describes what decides the verdict, and names the other problems. For a pass, it has only a headline.
func (r Builder) WorstProblem() Problem {
	if r.InterruptedWithoutFault() {
		return r.headlineProblem()
	}
	leading := r.LeadingFinding()
	return r.withFixForPass(r.headlineProblem()).withOthers(leading, r.otherProblems(leading), 1)
}

// LeadingFinding returns the finding that the headline is about, or the zero value if it is about none.
func (r Builder) LeadingFinding() evaluate.Finding {
	problems := r.Verdict.Problems()
	if len(problems) == 0 || r.lacksEvidence() {
		return evaluate.Finding{}
	}
	return LeadingProblem(problems)
}

// lacksEvidence reports whether the headline is about missing evidence. A risk of data loss matters more.
func (r Builder) lacksEvidence() bool {
	return r.Verdict.Status == results.Incomplete && !slices.ContainsFunc(r.Verdict.Problems(), evaluate.Finding.AboutDurability)
}

// headlineProblem is worstProblem without the other problems.
func (r Builder) headlineProblem() Problem {
	switch {
	case r.InterruptedWithoutFault():
		return Problem{Claim: Stating("the run was interrupted before it had a verdict")}
	case r.lacksEvidence():
		missing := DescribeMissing(r.Verdict.Missing, r.Run.Workload)
		missing.Claim = Stating("nothing failed, but the run lacks the evidence to qualify " + testedIn(r.Run).Name)
		if r.Run.Prediction != nil && r.Run.Prediction.Tested == nil {
			missing.Claim = Stating("nothing fails, but the model does not cover all of the workload")
		}
		return missing
	case len(r.Verdict.Problems()) > 0:
		return r.Describe(r.LeadingFinding())
	case r.rehearsedPass() != "":
		return Problem{Claim: Stating(r.rehearsedPass())}
	}
	predicate := "can sustain the workload"
	switch {
	case r.Run.Together():
		predicate += " together"
	case r.Verdict.AssumesSeparateBackends():
		predicate += ", if each server has its own storage backend"
	}
	return Problem{Claim: evaluate.Claim{Predicate: predicate}, Subject: testedIn(r.Run)}
}

// LeadingProblem returns the first of the problems, or one of the same outcome that explains it. An overload explains any
// other shortage, and a stall explains the queue and the slow operations behind it.
func LeadingProblem(problems []evaluate.Finding) evaluate.Finding {
	first := problems[0]
	explainsFirst := func(f evaluate.Finding) bool {
		if first.AboutShortage() {
			return f.IsOverload() && f.Outcome == first.Outcome
		}
		return isStall(f) && f.Outcome == first.Outcome && followsStall(first)
	}
	if i := slices.IndexFunc(problems, explainsFirst); i >= 0 {
		return problems[i]
	}
	return first
}

// isStall reports whether f is a pause of the whole volume.
func isStall(f evaluate.Finding) bool {
	return f.IsFault() && (f.Metric() == metrics.IOStall || f.Rule == evaluate.RuleStalls)
}

// followsStall reports whether a pause of the whole volume can cause f.
func followsStall(f evaluate.Finding) bool {
	isMeasuredWait := f.IsThreshold() && !f.Metric().Is(metrics.Derived) && f.DependsOnSpeed() && !f.AboutColdStart()
	return isMeasuredWait || f.Metric() == metrics.FsyncSlowdown || f.IsIncident(results.Aborted)
}

// Caveats returns what could reverse a decision that rests on this particular run.
func (r Builder) Caveats() (lines page.Lines) {
	run := r.Run
	qualifies := r.Verdict.Status <= results.Warn
	if run.Gate != nil && run.Gate.Status == results.Pass { // any other gate is a problem, and has a row
		lines.Add("History", r.describeGate())
	}
	if recorded := run.Whole().Recording().VerdictBefore(r.Verdict.Status); recorded != nil {
		lines.Add("Recorded", "This run was first saved with the verdict "+prose.StatusLabel(*recorded)+".")
	}
	var caveats []string
	if qualifies && len(run.Rounds) > 0 && !run.ChecksCluster() && profiles.Screening(run.Profile.Duration) {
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
	return slices.Concat(lines, r.rehearsalLines(), prose.SentenceLines("Caveat", caveats), prose.SentenceLines("Assumes", r.assumed()))
}

// describePromise returns what the verdict claims about real servers. It returns "" unless the run qualifies a volume
// that is safe, and whose streams fit their limits.
func (r Builder) describePromise() string {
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
		text = "If each server has its own storage backend, " + prose.Uncapitalize(text)
	}
	switch {
	case !testedReplacement(r.Run):
	case r.recovery != nil && r.recovery.Replacement != nil && r.recovery.Replacement.Wait >= promise.Ack.Seconds():
		text += ", except while a server is replaced"
	default:
		text += ", also while a server is replaced"
	}
	if r.Run.Workload.Replicated() {
		text += fmt.Sprintf(". Streams fail over within %g s, and consumers within %g s",
			promise.StreamFailover.Seconds(), promise.ConsumerFailover.Seconds())
	}
	return text + "."
}

// SummaryParts returns the parts that every reader sees.
func (r Builder) SummaryParts() []page.Part {
	hasLatencyRow := func(row ProblemRow) bool { return row.Metric().Is(metrics.Operation) }
	return slices.Concat(
		r.gateParts(),
		report.CatchupParts(&r.Run.Recording),
		[]page.Part{r.LatencyPart(), r.serversPart(), r.SituationsPart(slices.DeleteFunc(r.ProblemRows(), hasLatencyRow))},
		[]page.Part{r.rehearsalPart()},
		[]page.Part{page.BulletList(NotesTitle, r.MainNotes()...), {Charts: r.MainCharts()}})
}

// DetailParts returns the folded parts. The least important are last, because a long text leaves those out.
func (r Builder) DetailParts() []page.Part {
	parts := slices.Concat(
		r.problemParts(),
		report.CompositionParts(&r.Run.Recording),
		[]page.Part{
			r.allChecksPart(),
			page.BulletList("What was not tested", r.notTested()...),
			page.BulletList("More notes", r.otherNotes()...),
			RecoveryPart(r.recovery, "this volume"),
			r.serverLossPart(),
			r.timelinePart(),
			{Title: "Volume, machine and settings", Lines: r.environment()},
			r.measurementsPart(),
			{Title: "More charts", Charts: r.otherCharts()},
		})
	return append(page.Fold(parts...), r.histogramsPart())
}

// problemParts returns a section for each problem, except for thresholds that were not measured. A statistic
// that fails also exceeds its warning threshold, so only its most severe finding gets a section.
func (r Builder) problemParts() (parts []page.Part) {
	for _, same := range results.GroupBy(r.Verdict.Problems(), StatisticKey) {
		f := same[0]
		if f.Outcome != evaluate.NotMeasured {
			parts = append(parts, r.problemPart(f))
		}
	}
	return parts
}

func (r Builder) problemPart(f evaluate.Finding) page.Part {
	status := f.Outcome.Status()
	return page.Part{Status: status.String(), Title: prose.StatusLabel(status) + " " + prose.FindingTitle(f), Lines: r.problemDetails(f)}
}

// problemDetails returns everything about a finding that did not pass.
func (r Builder) problemDetails(f evaluate.Finding) page.Lines {
	const maxLogLines = 3
	lines := r.Describe(f).Lines()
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

// StatisticKey returns what the findings on one statistic and scope have in common.
func StatisticKey(f evaluate.Finding) findingKey { return findingKey{f.ID(), f.Scope} }

// InterruptedWithoutFault reports whether the user ended the run before it had found anything.
func (r Builder) InterruptedWithoutFault() bool {
	return r.Run.HasIncident(results.Interrupted) && !slices.ContainsFunc(r.Verdict.Findings, evaluate.Finding.IsFault)
}
