// Package machine diagnoses storage problems from the facts of a volume and its host: file system
// and free space, device latency and utilization, kernel and SMART errors, and memory pressure.
package machine

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/page"
	"storebench/internal/sys/host"
	"storebench/results/measure"
	"storebench/results/system"
)

// Facts is the input of Analyze.
type Facts struct {
	Volume system.Volume `json:"volume"`
	Host   host.Facts    `json:"host"`
	// Device holds the statistics of the volume's device over Interval; nil if there are none.
	Device   *measure.Device `json:"device,omitempty"`
	Interval time.Duration   `json:"interval_ns,omitempty"`
}

// analyzer accumulates the results of the checks.
type analyzer struct {
	Facts
	findings []diagnosis.Finding
	overview page.Lines
	details  page.Lines
}

// Analyze evaluates f. The findings have no nodes: they concern the local machine.
func Analyze(f *Facts) diagnosis.Analysis {
	a := analyzer{Facts: *f, overview: overview(f.Volume)}
	// The order breaks ties in a report: causes precede their effects.
	a.checkSpace()
	a.checkResponse()
	a.checkDevice()
	a.checkKernelLog()
	a.checkSMART()
	a.checkFileSystem()
	a.checkMemory()
	notChecked, reasons := a.gaps()
	return diagnosis.Analysis{
		Source: diagnosis.Machine, NotChecked: notChecked, Findings: a.findings,
		Checked: a.Volume.Path, DiskMeasured: a.Device != nil && a.Device.Writes >= minRequests,
		Overview: []page.Part{{Lines: a.overview}},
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
