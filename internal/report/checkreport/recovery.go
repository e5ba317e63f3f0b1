package checkreport

// This file puts the answer on restarts and replacements into words, for check and for plan.

import (
	"fmt"

	"storebench/internal/profiles/workload"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// describeWait returns a clause on the acks during a replacement, or "" if it does not delay them.
func describeWait(r workload.Replacement) string {
	timeout := results.WarnPromise.Ack.Seconds()
	wait := "acks wait " + units.JoinRange(prose.FormatTime(r.LowWait), prose.FormatTime(r.Wait)) + " s"
	switch {
	case r.Wait == 0:
		return ""
	case r.FallsBehind() && r.LowWait >= timeout:
		return "a busy stream falls behind and times out"
	case r.FallsBehind() && r.Wait >= timeout:
		return "a busy stream may fall behind and time out"
	case r.LowWait == r.Wait: // a rehearsal has shown it
		return "acks wait up to " + prose.FormatTime(r.Wait) + " s"
	case r.Wait >= timeout && r.LowWait < timeout:
		return wait + " and may time out"
	}
	return wait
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
	addMemory := func(name string, m workload.MemoryRange) {
		withLimit := evaluate.FormatMemoryRange(m.Low.WithGoMemLimit, m.WithGoMemLimit)
		withoutLimit := evaluate.FormatMemoryRange(m.Low.WithoutGoMemLimit, m.WithoutGoMemLimit)
		p.Rows = append(p.Rows, []string{name, withLimit, withoutLimit})
	}
	addMemory("under the load", r.Memory.Steady)
	if r.Replacement == nil {
		return p
	}
	addMemory("while it catches up", r.Memory.Catchup)
	p.Lines.Add("Replacement", describeReplacement(*r.Replacement))
	p.Lines.Add("Clients", prose.Sentences(prose.Capitalize(describeWait(*r.Replacement))))
	p.Footnote = "The model leaves out the network. One that is slower than the volume makes a replacement take longer, " +
		"with shorter waits and less memory. Above 10 Gbit/s, a fast volume can take more memory. " +
		"Message IDs count only with message_ids in the profile, or a duplicate_window above 2 minutes."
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

// ignoresSlowReplacement reports whether the model predicts slow acks during a replacement, which the run has no step for.
func (r Builder) ignoresSlowReplacement() bool {
	if r.recovery == nil || r.recovery.Replacement == nil {
		return false
	}
	return r.recovery.Replacement.Wait >= results.PassPromise.Ack.Seconds() && !testedReplacement(r.Run)
}
