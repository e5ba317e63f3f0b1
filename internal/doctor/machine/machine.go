// Package machine diagnoses storage problems from the facts of a volume and its host: the file
// system and devices, the kernel log, cgroup limits, and the settings of local nats-servers.
package machine

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/page"
	"storebench/internal/sys/host"
	"storebench/results/measure"
	"storebench/results/system"
)

// Facts is the input of Analyze. Volume is empty if no directory was inspected.
type Facts struct {
	Volume system.Volume `json:"volume"`
	Host   host.Facts    `json:"host"`
}

// analyzer accumulates the results of the checks. Its Facts omit servers that store elsewhere.
type analyzer struct {
	Facts
	findings []diagnosis.Finding
	details  page.Lines
}

// Analyze evaluates f. The findings have no nodes: they concern the local machine.
func Analyze(f *Facts) diagnosis.Analysis {
	a := analyzer{Facts: *f}
	a.omitUnrelatedServers()
	// The order breaks ties in a report: causes precede their effects.
	a.checkSpace()
	a.checkResponse()
	a.checkKernelLog()
	a.checkDurability()
	a.checkFileSystem()
	a.checkDevices()
	a.checkCgroups()
	a.checkHost()
	for _, s := range a.Host.Servers {
		a.checkServer(s)
	}
	notChecked, reasons := a.gaps()
	return diagnosis.Analysis{
		Source: diagnosis.Machine, NotChecked: notChecked, Findings: a.findings,
		Checked:  a.checked(),
		Overview: []page.Part{{Lines: overview(a.Volume)}},
		Details:  []page.Part{{Title: "Machine", Lines: a.details}, {Title: "Not readable on this machine", Lines: reasons}},
	}
}

// omitUnrelatedServers keeps the problems of other stores out of the diagnosis of a volume.
func (a *analyzer) omitUnrelatedServers() {
	v := a.Volume
	a.Host.ReadFailures = slices.Clone(a.Host.ReadFailures)
	a.Host.Servers = slices.DeleteFunc(slices.Clone(a.Host.Servers), func(s host.Server) bool {
		unknown := v.Path == "" || s.StoreDir == ""
		if unknown || isWithin(v.Path, s.StoreDir) || isWithin(v.Path, s.HostPath(s.StoreDir)) {
			return false
		}
		// A container sees the same dedicated volume under another path.
		sameDevice := s.Mount != nil && s.Mount.Number == v.Number
		if sameDevice && (v.MountPoint != "/" || isWithin(s.StoreDir, v.Path)) {
			return false
		}
		a.detail("other server", "%s stores in %s", serverName(s), s.StoreDir)
		a.Host.ReadFailures = slices.DeleteFunc(a.Host.ReadFailures, func(u host.ReadFailure) bool { return u.PID == s.PID })
		return true
	})
}

// gaps returns what could not be examined, as short phrases and with reasons and remedies.
func (a *analyzer) gaps() (phrases []string, reasons page.Lines) {
	add := func(what string, why ...string) {
		phrases = append(phrases, what)
		reasons.Add("", what+": "+strings.Join(slices.DeleteFunc(why, func(s string) bool { return s == "" }), "; "))
	}
	v := a.Volume
	readUntested := v.ReadLatency == 0 && v.ReadError == ""
	inspected := !v.Unresponsive && !v.Incomplete
	switch {
	case v.Path == "":
		add("file system and devices", "specify a directory on the volume")
	case readUntested && inspected && !v.InMemory():
		add("whether the device responds", "nothing on the volume can be read with direct I/O", "--probe 5s tests it with writes")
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

// isWithin reports whether path is dir or is inside it.
func isWithin(path, dir string) bool {
	return strings.HasPrefix(path+"/", strings.TrimSuffix(dir, "/")+"/")
}

// checked names the volume and counts the servers that were analyzed.
func (a *analyzer) checked() string {
	if len(a.Host.Servers) == 0 {
		return a.Volume.Path
	}
	return page.JoinNonEmpty(a.Volume.Path, measure.Plural(len(a.Host.Servers), "nats-server"))
}
