package render

import (
	"fmt"
	"strings"

	"storebench/results"
	"storebench/results/page"
)

// withStatus are the findings of some statuses, in the order of these.
func withStatus(findings []results.Finding, statuses ...results.Status) []results.Finding {
	var all []results.Finding
	for _, status := range statuses {
		for _, f := range findings {
			if f.Status == status {
				all = append(all, f)
			}
		}
	}
	return all
}

// findingLines is all that is known of a finding.
func findingLines(f results.Finding) (lines page.Lines) {
	seen := ""
	if f.Observed != nil {
		seen = strings.TrimSpace(observed(f) + " " + bracketed(interval(f)))
		if f.Measured > 0 {
			seen += fmt.Sprintf(", in %.3g s of measuring", f.Measured)
		}
	}
	lines.Add("limit", limitText(f))
	lines.Add("at", where(f))
	lines.Add("observed", seen)
	lines.Add("reason", f.Reason())
	lines.Add("cause", causeOf(f))
	lines.Add("log", strings.Join(f.Log, "; "))
	lines.Add("for NATS", f.Meaning)
	lines.Add("to do", f.Advice())
	return lines
}

// causeOf is what is to blame, with the evidence; empty when nothing is.
func causeOf(f results.Finding) string {
	if f.Cause == nil {
		return ""
	}
	return strings.TrimSuffix(string(f.Cause.Name)+": "+strings.Join(f.Cause.Evidence, "; "), ": ")
}

func bracketed(s string) string {
	if s == "" {
		return ""
	}
	return "[" + s + "]"
}

// limitText is the limit as profiles and --threshold write it, where the title is another; nothing where no user can set it.
func limitText(f results.Finding) string {
	if f.Limit == nil || f.Planned() {
		return ""
	}
	return f.Name
}
