package checkreport

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/profiles/workload"
	"storebench/internal/report/prose"
	"storebench/internal/results/evaluate"
)

// DescribeMissing names the evidence that is missing for a verdict on w, and how to get it.
func DescribeMissing(m evaluate.Missing, w workload.Workload) Problem {
	var causes, fixes []string
	add := func(cause, fix string) {
		causes = append(causes, prose.Sentences(cause))
		fixes = append(fixes, prose.Sentences(fix))
	}
	if m.Steps != nil {
		add("Skipped: "+strings.Join(m.Steps, ", "), "Run all steps, without --probe, --skip or --allow-live")
	}
	var names []string
	switch {
	case m.Thresholds != nil: // a missing step also explains its missing metrics
		for _, t := range m.Thresholds {
			names = append(names, t.ID())
		}
		add("The profile lacks the step or the failure threshold for "+strings.Join(names, ", "),
			"Use a built-in profile, or one that extends quick or raft and keeps its steps")
	case m.Metrics != nil:
		for _, metric := range m.Metrics {
			names = append(names, string(metric))
		}
		add("Too few rounds measured "+strings.Join(names, ", "),
			"Run all steps of a built-in profile to their end, and with --fail-fast=false")
	}
	if m.ShortLoad != nil {
		add(fmt.Sprintf("The workload ran for %.2g s, and a verdict needs %g s", *m.ShortLoad, evaluate.MinLoad.Seconds()),
			"Use a longer --duration")
	}
	if m.Settings != nil {
		fix := "For a result without that I/O, " + howToRemove(m.Settings, w.Whole())
		if slices.Contains(m.Settings, "consumer max_ack_pending") {
			fix += ". max_ack_pending adds none while each consumer has at most 1,000 messages that await an ack"
		}
		add("The I/O of these settings is not covered: "+strings.Join(m.Settings, ", "), fix)
	}
	if m.OldReads {
		add("Lagging and replaying consumers are not run in a KV bucket, or on a running cluster",
			"Delete lag and replay_rate from the profile (the command profiles show writes one). For other streams, "+
				"storebench check DIR runs them")
	}
	return Problem{
		Cause:  strings.Join(causes, " "),
		Impact: "The workload may fail in a way that was not tested.",
		Fix:    strings.Join(fixes, " "),
	}
}

// howToRemove returns the way to remove settings, such as "consumer max_ack_pending", from w. Flags can change only a
// single group.
func howToRemove(settings []string, w workload.Workload) string {
	hasConsumerGroups := func(g workload.StreamGroup) bool { return len(g.Consumers) > 1 }
	if len(w.Streams) > 1 || slices.ContainsFunc(w.Streams, hasConsumerGroups) {
		return "delete not_covered from the profile (the command profiles show writes one from --workload-from)"
	}
	var flags []string
	for _, setting := range settings {
		schema, key, _ := strings.Cut(setting, " ")
		flags = append(flags, fmt.Sprintf("--%s-config %s=0", schema, key))
	}
	return "use " + strings.Join(flags, " ")
}
