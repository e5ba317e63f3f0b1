package checkreport

// This file has the part of a report on real servers: what they did in each phase, beside what the models predicted.

import (
	"cmp"
	"fmt"
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/report"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// RehearsalJSON is a rehearsal in the summary. Times are in seconds, and a value that is not known is null.
type RehearsalJSON struct {
	Phases []phaseJSON `json:"phases"`
	// Replicas is the outcome of the comparison of the replicas with the Acked messages.
	Replicas evaluate.Outcome `json:"replicas"`
	Acked    int64            `json:"acked"`
	Links    []linkJSON       `json:"links"`
	// Overrules reports that the rehearsal may lift warnings of the models, and Gaps says why not. Lifted has the IDs of those.
	Overrules bool          `json:"overrules"`
	Gaps      []measure.Gap `json:"gaps"`
	Lifted    []string      `json:"lifted"`

	liftedTitles []string
}

type phaseJSON struct {
	Name    measure.PhaseName `json:"name"`
	Outcome evaluate.Outcome  `json:"outcome"`
	Reason  evaluate.Reason   `json:"reason,omitempty"`
	// Cause is the resource of the host of Volume that explains a problem.
	Cause  evaluate.BottleneckResource `json:"cause,omitempty"`
	Volume string                      `json:"volume,omitempty"`

	AckP99    *float64    `json:"ack_p99"`
	Lost      int64       `json:"lost"`
	Observed  phaseValues `json:"observed"`
	Predicted phaseValues `json:"predicted"`
}

type phaseValues struct {
	MaxAck *float64 `json:"max_ack"`
	Took   *float64 `json:"took"`
	Memory *float64 `json:"memory_bytes"`
}

type linkJSON struct {
	From       string  `json:"from"`
	To         string  `json:"to"`
	Address    string  `json:"address"` // of From
	RoundTrip  float64 `json:"round_trip"`
	Throughput float64 `json:"throughput"`
}

// summarizeRehearsal returns the rehearsal of the check of a run, or nil if it has none.
func summarizeRehearsal(run *results.Run) *RehearsalJSON {
	r := run.Rehearsal
	if r == nil {
		return nil
	}
	s := &RehearsalJSON{
		Phases: []phaseJSON{}, Links: []linkJSON{}, Lifted: []string{},
		Replicas: evaluate.JudgeReplicas(r).Outcome, Overrules: evaluate.RehearsalOverrules(run),
		Gaps: append([]measure.Gap{}, evaluate.RehearsalGaps(run)...),
	}
	if r.Verification != nil {
		s.Acked = r.Verification.Acked
	}
	for _, link := range r.Links {
		from, to := evaluate.ServerName(run, link.From), evaluate.ServerName(run, link.To)
		s.Links = append(s.Links, linkJSON{from, to, link.Address, link.RoundTrip, link.Throughput})
	}
	modeled := evaluate.WithoutRehearsal(run.Whole())
	predicted := predictPhases(modeled, r)
	for _, p := range r.Phases {
		s.Phases = append(s.Phases, summarizePhase(run, p, predicted[p.Name]))
	}
	// A volume may have had the problem without being the worst.
	for _, f := range problemsOfAllVolumes(modeled).WorseThan(problemsOfAllVolumes(run.Whole())) {
		s.Lifted = prose.Unique(append(s.Lifted, f.ID()))
		s.liftedTitles = prose.Unique(append(s.liftedTitles, prose.FindingTitle(f)))
	}
	return s
}

func problemsOfAllVolumes(check *results.Check) evaluate.Verdict {
	volumes := evaluate.Volumes(check)
	all := evaluate.Worst(volumes).Verdict
	for _, v := range volumes {
		all = all.Adding(v.Verdict.WorseThan(all)...)
	}
	return all
}

func summarizePhase(run *results.Run, p measure.Phase, predicted phaseValues) phaseJSON {
	f := evaluate.JudgePhase(run, p)
	peak, _ := run.Rehearsal.PeakMemory(p)
	s := phaseJSON{
		Name: p.Name, Outcome: f.Outcome, Reason: f.Reason,
		AckP99: measure.FiniteOrNil(p.Acks.Quantile(0.99)), Lost: p.Acks.Lost(), Predicted: predicted,
		Observed: phaseValues{
			MaxAck: measure.FiniteOrNil(p.Acks.Max()), Took: ifPositive(max(p.Took, p.ConsumersTook)), Memory: ifPositive(float64(peak)),
		},
	}
	if b := f.Bottleneck; b != nil && b.Resource != "" {
		s.Cause = b.Resource
		s.Volume = evaluate.ServerName(run, b.Server)
	}
	return s
}

func ifPositive(x float64) *float64 {
	if x > 0 {
		return &x
	}
	return nil
}

// predictPhases returns what the models say about each phase. Their times are for the real size, and so are left out if the
// rehearsal was smaller.
func predictPhases(modeled *results.Check, r *measure.Rehearsal) map[measure.PhaseName]phaseValues {
	recovery := capacity.RecoveryOf(modeled)
	if recovery == nil {
		return nil
	}
	memory := func(m workload.MemoryRange) *float64 {
		if r.GoMemLimit > 0 { // garbage grows up to that limit
			return ifPositive(min(m.WithoutGoMemLimit, max(m.WithGoMemLimit, float64(r.GoMemLimit))))
		}
		return ifPositive(m.WithoutGoMemLimit)
	}
	took := func(seconds float64) *float64 {
		if r.Reduced {
			return nil
		}
		return ifPositive(seconds)
	}
	var writebackWait float64
	for _, run := range modeled.Volumes {
		if wait := evaluate.ValueOf(run, metrics.WritebackWait); wait != nil {
			writebackWait = max(writebackWait, *wait)
		}
	}
	steady := phaseValues{MaxAck: ifPositive(writebackWait), Memory: memory(recovery.Memory.Steady)}
	restart := steady
	restart.Took = took(recovery.AfterCrash)
	predicted := map[measure.PhaseName]phaseValues{measure.SteadyPhase: steady, measure.KillPhase: steady, measure.RestartPhase: restart}
	if replacement := recovery.Replacement; replacement != nil {
		predicted[measure.ReplacePhase] = phaseValues{ifPositive(replacement.Wait), took(replacement.Seconds), memory(recovery.Memory.Catchup)}
	}
	return predicted
}

// rehearsalPart returns the table of the phases, with their charts. It is empty without a rehearsal.
func (r Builder) rehearsalPart() page.Part {
	s := r.rehearsal()
	if s == nil || len(s.Phases) == 0 {
		return page.Part{}
	}
	p := page.Part{
		Title: rehearsalTitle, Columns: []string{rehearsalTitle, "#ack p99", "#max ack, s", "#lost", "#took, s", "#memory, MiB"}, KeepTogether: true,
		Footnote: r.describeRehearsal(s), Charts: rehearsalCharts(r.Run),
	}
	beside := func(observed, predicted *float64, format func(float64) string) string {
		switch {
		case observed == nil:
			return ""
		case predicted == nil:
			return format(*observed)
		}
		return prose.WithDetail(format(*observed), format(*predicted))
	}
	twoDigits := func(x float64) string { return units.Number(units.RoundSignificant(x, 2)) }
	mebibytes := func(bytes float64) string { return units.Comma(int64(bytes) >> 20) }
	for _, phase := range s.Phases {
		observed, predicted := phase.Observed, phase.Predicted
		p.Rows = append(p.Rows, []string{
			evaluate.PhaseTitles[phase.Name], beside(phase.AckP99, nil, units.FormatLatency),
			beside(observed.MaxAck, predicted.MaxAck, twoDigits), units.Comma(phase.Lost),
			beside(observed.Took, predicted.Took, twoDigits), beside(observed.Memory, predicted.Memory, mebibytes),
		})
		p.Outcomes = append(p.Outcomes, report.Outcomes[phase.Outcome])
	}
	return p
}

// describeRehearsal returns the sentences below the table.
func (r Builder) describeRehearsal(s *RehearsalJSON) string {
	texts := []string{"The models' values are in parentheses"}
	if r.Run.Rehearsal.GoMemLimit == 0 { // the rest of the report has the memory with it
		texts[0] += ", and all memory here is without GOMEMLIMIT"
	}
	if s.Replicas == evaluate.Passed {
		texts = append(texts, fmt.Sprintf("No replica lacks any of the %s acknowledged messages", units.Comma(s.Acked)))
	}
	if p := r.Run.Rehearsal.Phase(measure.ReplacePhase); p != nil && p.Copied > 0 {
		copied := "The new server copied " + prose.FormatSpace(units.Size(p.Copied))
		if r.Run.Rehearsal.Reduced {
			copied += ", a part of the real size"
		}
		texts = append(texts, copied)
	}
	if len(s.Links) > 0 {
		var roundTrips, throughputs []float64
		for _, link := range s.Links {
			roundTrips = append(roundTrips, link.RoundTrip)
			throughputs = append(throughputs, link.Throughput)
		}
		texts = append(texts, fmt.Sprintf("The worst links have a round trip of %s, and carry %s",
			units.FormatLatency(slices.Max(roundTrips)), prose.FormatValue(slices.Min(throughputs), units.BytesPerSecond)))
	}
	isUnlimited := func(h measure.RehearsedHost) bool { return !h.LimitEnforced }
	if r.Run.Rehearsal.MemoryLimit > 0 && slices.ContainsFunc(r.Run.Rehearsal.Hosts, isUnlimited) {
		texts = append(texts, "No cgroup could enforce the memory limit, so the peak was compared with it")
	}
	return prose.Sentences(texts...)
}

// gapTexts complete the sentence "The rehearsal lifts no warning, because".
var gapTexts = map[measure.Gap]string{
	measure.SmallStreams: "it held too little of a stream or a bucket",
	measure.FewColdLoads: "few publishes met a cold block",
	measure.FewerStreams: "the replaced server held fewer streams than the busiest one may",
	measure.NoOldReads:   "its gets, puts or replays found no cold blocks",
	measure.NoBacklog:    "a queue did not keep its backlog",
	evaluate.ShortCopy:   fmt.Sprintf("its smaller streams were copied in under %.0f s", evaluate.LevelTime.Seconds()),
	evaluate.BusyCPUs:    "the CPUs of a host were saturated during the copy",
}

// rehearsalLines says what a rehearsal has changed about the verdict, or why it could not.
func (r Builder) rehearsalLines() (lines page.Lines) {
	s := r.rehearsal()
	switch {
	case s == nil, s.Replicas != evaluate.Passed:
	case len(s.Gaps) > 0:
		var reasons []string
		for _, gap := range s.Gaps {
			reasons = append(reasons, cmp.Or(gapTexts[gap], string(gap)))
		}
		lines.Add("Caveat", "The rehearsal lifts no warning, because "+page.JoinNames(reasons)+".")
	case s.liftedTitles != nil:
		lines.Add("Lifted", "Real servers did better than the model: "+page.JoinNames(s.liftedTitles)+".")
	}
	return lines
}

// rehearsedPass returns the headline of a PASS that real servers have confirmed, or "".
func (r Builder) rehearsedPass() string {
	s := r.rehearsal()
	switch {
	case s == nil, r.Run.Prediction != nil, len(s.Gaps) > 0:
		return ""
	case !r.Run.Together():
		return "a real server on this volume sustained the workload and a restart"
	case r.Run.Rehearsal.Phase(measure.ReplacePhase) == nil:
		return "real servers on these volumes sustained the workload and a restart"
	}
	return "real servers on these volumes sustained the workload, a failover and a replacement"
}
