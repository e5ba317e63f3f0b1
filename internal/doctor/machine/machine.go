// Package machine diagnoses storage problems from the facts of a volume and its host: the file
// system and devices, and the kernel log.
package machine

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/page"
	"storebench/internal/sys/host"
	"storebench/results/system"
)

// Facts is the input of Analyze.
type Facts struct {
	Volume system.Volume `json:"volume"`
	Host   host.Facts    `json:"host"`
}

// analyzer accumulates the results of the checks.
type analyzer struct {
	Facts
	findings []diagnosis.Finding
	details  page.Lines
}

// Analyze evaluates f. The findings have no nodes: they concern the local machine.
func Analyze(f *Facts) diagnosis.Analysis {
	a := analyzer{Facts: *f}
	// The order breaks ties in a report: causes precede their effects.
	a.checkSpace()
	a.checkResponse()
	a.checkKernelLog()
	a.checkDurability()
	a.checkFileSystem()
	a.checkDevices()
	a.checkHost()
	notChecked, reasons := a.gaps()
	return diagnosis.Analysis{
		Source: diagnosis.Machine, NotChecked: notChecked, Findings: a.findings,
		Checked:  a.Volume.Path,
		Overview: []page.Part{{Lines: overview(a.Volume)}},
		Details:  []page.Part{{Title: "Machine", Lines: a.details}, {Title: "Not readable on this machine", Lines: reasons}},
	}
}

// gaps returns what could not be examined, as short phrases and with reasons and remedies.
func (a *analyzer) gaps() (phrases []string, reasons page.Lines) {
	add := func(what string, why ...string) {
		phrases = append(phrases, what)
		reasons.Add("", what+": "+strings.Join(slices.DeleteFunc(why, func(s string) bool { return s == "" }), "; "))
	}
	if len(a.Volume.Notes) > 0 {
		add("some volume details", slices.Clone(a.Volume.Notes)...)
	}
	for _, u := range a.Host.ReadFailures {
		add(u.Item, u.Reason, u.Remedy)
	}
	return phrases, reasons
}

// report adds f with one sentence of evidence, or adds the sentence to an equivalent finding.
func (a *analyzer) report(f diagnosis.Finding, format string, args ...any) {
	i := slices.IndexFunc(a.findings, func(g diagnosis.Finding) bool { return g.ID == f.ID && g.Severity == f.Severity })
	if i < 0 {
		i, a.findings = len(a.findings), append(a.findings, f)
	}
	const maxEvidence = 4
	if evidence := &a.findings[i].Evidence; len(*evidence) < maxEvidence {
		*evidence = append(*evidence, fmt.Sprintf(format, args...))
	}
}

// detail adds a line to the verbose report.
func (a *analyzer) detail(name, format string, args ...any) {
	a.details.Add(name, fmt.Sprintf(format, args...))
}
