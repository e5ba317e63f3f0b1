package checkreport

// This file puts the answer on restarts and replacements into words, for check and for plan.

import (
	"fmt"
	"slices"
	"time"

	"storebench/internal/profiles/workload"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// SummarizeRecovery returns the time and the memory of a replacement, and the wait if that is at least minWait. It returns
// "" if r is nil or has no replacement.
func SummarizeRecovery(r *capacity.Recovery, minWait time.Duration) string {
	if r == nil || r.Replacement == nil {
		return ""
	}
	if r.Replacement.Never {
		return "A new server never catches up."
	}
	var costs []string
	if r.Replacement.SizeKnown {
		costs = append(costs, units.FormatEstimate(r.Replacement.Seconds))
	}
	costs = append(costs, prose.FormatBytes(int64(r.Memory.Catchup.WithGoMemLimit))+" of memory with GOMEMLIMIT")
	text := "Replacing a server takes " + page.JoinNames(costs)
	if !r.Replacement.SizeKnown {
		text = "If the streams are large, " + prose.Uncapitalize(text)
	}
	if r.Replacement.Wait >= minWait.Seconds() {
		text += prose.WithPrefix(", and ", describeWait(*r.Replacement))
	}
	return prose.Sentences(text)
}

// describeWait returns a clause on the acks during a replacement, or "" if it does not delay them.
func describeWait(r workload.Replacement) string {
	if r.Wait == 0 {
		return ""
	}
	return "acks wait up to " + units.FormatElapsed(r.Wait)
}

// RecoveryPart has all of a recovery on the named volume, with the Helm values for it. r may be nil.
func RecoveryPart(r *capacity.Recovery, volume string) page.Part {
	if r == nil {
		return page.Part{}
	}
	p := page.Part{
		Title: "Restarts and replacements on " + volume, KeepTogether: true,
		Columns: []string{"memory of a server", "#with GOMEMLIMIT", "#without"},
		Code:    helmValues(r.Pod),
	}
	addMemory := func(name string, m workload.MemoryLimits) {
		p.Rows = append(p.Rows, []string{name, prose.FormatBytes(int64(m.WithGoMemLimit)), prose.FormatBytes(int64(m.WithoutGoMemLimit))})
	}
	addMemory("under the load", r.Memory.Steady)
	if r.Replacement == nil {
		return p
	}
	addMemory("while it catches up", r.Memory.Catchup)
	p.Lines.Add("Replacement", describeReplacement(*r.Replacement))
	var remedy string
	if r.ForQuickAcks > 0 {
		throughput := prose.FormatValue(r.ForQuickAcks, units.BytesPerSecond)
		remedy = fmt.Sprintf("With %s, they stay under %g s", throughput, results.PassPromise.Ack.Seconds())
		addMemory("the same with "+throughput, r.MemoryForQuickAcks)
	}
	p.Lines.Add("Clients", prose.Sentences(prose.Capitalize(describeWait(*r.Replacement)), remedy))
	p.Footnote = "The network was not measured. One that is slower than the volume makes a replacement take longer, " +
		"with shorter waits and less memory. Above 10 Gbit/s, a fast volume can take more memory."
	return p
}

// describeReplacement returns what a new server copies, and how long that takes.
func describeReplacement(r workload.Replacement) string {
	const unknown = "streams of unknown size"
	switch {
	case r.Never:
		return "A new server never catches up, because the load leaves the volume no time for the copy."
	case !r.SizeKnown && r.Bytes == 0:
		return "The time depends on the size of the streams, so the startup probe may be too short. Give the size with --stored."
	}
	text := fmt.Sprintf("A new server copies %s in %s", prose.FormatSpace(units.Size(r.Bytes)), units.FormatEstimate(r.Seconds))
	if !r.SizeKnown {
		text += ", and then the " + unknown + ", for which the startup probe does not allow"
	}
	return prose.Sentences(text)
}

// memoryFix returns the fix for too little memory. A faster volume takes more, so it allows for the one that removes the
// other problems. If f is the worst problem, it asks for that volume too.
func memoryFix(run *results.Run, f evaluate.Finding, problems []evaluate.Finding) string {
	forVolume := slices.DeleteFunc(slices.Clone(problems), func(p evaluate.Finding) bool { return !joinsVolumeFix(run, p) })
	if len(forVolume) == 0 {
		return evaluate.FixOf(run, f)
	}
	memory := evaluate.MemoryFix(run, f, capacity.FixFor(run, forVolume...).Required.Throughput.Required)
	if problems[0].Rule != evaluate.RuleMemory {
		return memory
	}
	volume, _ := UsualFix(run, forVolume[0], problems)
	if memory == evaluate.FixOf(run, f) {
		return memory + ". Also " + volume
	}
	return volume + ". That faster volume takes more memory, so " + memory
}

// ignoresSlowReplacement reports whether the model predicts slow acks during a replacement, which the run has no step for.
func (r Builder) ignoresSlowReplacement() bool {
	return r.recovery != nil && r.recovery.ForQuickAcks > 0 && !testedReplacement(r.Run)
}
