// Package machine judges a volume and the machine below it by what JetStream suffers from: the file system and
// its devices, limits, the kernel's messages, and what servers there were started with.
package machine

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/page"
	"storebench/internal/sys/host"
	"storebench/results"
	"storebench/results/system"
)

// Examination is what is known of a volume and its machine, and what of that JetStream
// suffers from.
type Examination struct {
	// Status is the worst finding's; at least Inconclusive if the inspection did not finish or found no facts.
	Status   results.Status     `json:"status"`
	Findings []*finding.Finding `json:"findings"` // the worst first
	Fine     []Fine             `json:"fine"`
	Volume   system.Volume      `json:"volume"`
	Machine  host.Facts         `json:"machine"`
	// Verbose is for text and Markdown: with what is fine too.
	Verbose bool `json:"-"`
}

// Fine is a fact that JetStream does not suffer from.
type Fine struct {
	Name string `json:"name"`
	What string `json:"what"`
}

// examining is a look at a volume and its machine under way.
type examining struct {
	on      system.Volume
	machine host.Facts
	found   []*finding.Finding
	fine    []fineFact // of the rule that is asked
}

// fineFact is what was found fine, and of whom where several may differ: a process's number.
type fineFact struct{ what, of string }

// isFine takes what JetStream does not suffer from, and of whom that is true where several may differ.
func (e *examining) isFine(what string, of ...string) {
	e.fine = append(e.fine, fineFact{what, strings.Join(of, "")})
}

// find takes a finding. Those of one name are put together: of several servers each has the same reason.
func (e *examining) find(f *finding.Finding) {
	i := slices.IndexFunc(e.found, func(known *finding.Finding) bool { return known.Name == f.Name })
	if i < 0 {
		e.found = append(e.found, f)
		return
	}
	e.found[i].Where = append(append(e.found[i].Where, f.What), f.Where...)
	e.found[i].Status = max(e.found[i].Status, f.Status)
}

// judge takes a fact that is fine, and of whom it is, or else the finding.
func (e *examining) judge(fine bool, what, of string, f *finding.Finding) {
	if fine {
		e.isFine(what, of)
	} else {
		e.find(f)
	}
}

// eachServer asks a rule for each server, with the number of its process.
func eachServer(ask func(e *examining, s host.Server, pid string)) func(*examining) {
	return func(e *examining) {
		for _, s := range e.machine.Servers {
			ask(e, s, strconv.Itoa(s.PID))
		}
	}
}

// sentence says the same once, with whom it is true of.
func sentence(facts []fineFact) string {
	var said []string
	for _, same := range results.GroupBy(facts, func(f fineFact) string { return f.what }) {
		var of []string
		for _, f := range same {
			if f.of != "" {
				of = append(of, f.of)
			}
		}
		said = append(said, same[0].what+page.If(of != nil, " (%s)", page.Names(of)))
	}
	return strings.Join(said, "; ")
}

// factRules are asked one after another for what JetStream suffers from and for what is fine. One that
// knows nothing says nothing.
var factRules = []struct {
	name string
	ask  func(*examining)
}{
	{"freeze", eachServer(frozen)}, {"answer", silentVolume}, {"durability", notDurable}, {"file system", fileSystemKind}, {"mount", noMountOfItsOwn}, {"space", littleSpace},
	{"devices", deviceKinds}, {"RAID", raidAtWork}, {"I/O limits", ioLimits}, {"kernel", kernelMessages}, {"disk health", diskHealth},
	{"store's mount", eachServer(storeMounts)}, {"stores", sharedVolumes}, {"max_file_store", eachServer(fileStoreLimit)}, {"slots", eachServer(serverSlots)},
	{"CPU quota", throttledCPU}, {"GOMAXPROCS", eachServer(processors)}, {"memory", memoryLimit}, {"memory limit", eachServer(memLimit)}, {"open files", eachServer(openFiles)},
	{"write-back", writeBack}, {"pressure", pressure}, {"clock", clockSource},
}

// Examine judges a volume and its machine.
func Examine(on system.Volume, machine host.Facts) *Examination {
	e := &Examination{Status: results.Pass, Volume: on, Machine: machine}
	look := examining{on: on, machine: machine, found: []*finding.Finding{}}
	for _, rule := range factRules {
		look.fine = nil
		rule.ask(&look)
		if look.fine != nil {
			e.Fine = append(e.Fine, Fine{rule.name, sentence(look.fine)})
		}
	}
	e.Findings = look.found
	slices.SortStableFunc(e.Findings, func(a, b *finding.Finding) int { return cmp.Or(cmp.Compare(b.Status, a.Status), finding.Leading(a, b)) })
	switch {
	case len(e.Findings) > 0:
		e.Status = e.Findings[0].Status
	case len(e.Fine) == 0:
		e.Status = results.Inconclusive
	}
	if e.Incomplete() {
		e.Status = max(e.Status, results.Inconclusive)
	}
	return e
}

// Incomplete reports whether part of the inspection did not finish.
func (e *Examination) Incomplete() bool {
	return e.Volume.Incomplete || slices.ContainsFunc(e.Machine.Unread, func(u host.Unread) bool { return u.Incomplete })
}

// Page shows an examination.
func (e *Examination) Page() page.Page {
	p := page.Page{Command: "info", Status: e.Status.String()}
	p.Lines, p.Parts = e.answer()
	p.Parts = append(p.Parts, page.Part{Title: "Looked at", Lines: e.Lines()})
	if e.Verbose {
		fine := page.Part{Title: "Fine"}
		for _, f := range e.Fine {
			fine.Lines.Add(f.Name, f.What)
		}
		p.Parts = append(p.Parts, fine)
	}
	p.Parts = append(p.Parts, page.Part{Title: "Not looked at", Lines: e.Unseen()})
	return p
}

// answer is what JetStream suffers from, and what to do, in a few lines.
func (e *Examination) answer() (page.Lines, []page.Part) {
	if len(e.Findings) > 0 {
		return finding.Answer(e.Status, e.Findings)
	}
	text := "nothing that JetStream suffers from was found; how fast the volume is was not measured (storebench check)"
	switch {
	case e.Incomplete():
		text = "the inspection did not finish, so a problem may have been missed; run it again"
	case e.Status == results.Inconclusive:
		text = "nothing could be looked at"
	}
	return page.Lines{{Name: finding.Words[e.Status], Value: text}}, nil
}

// Lines are what the examination was of.
func (e *Examination) Lines() page.Lines {
	on := e.Volume
	var lines page.Lines
	room := page.If(on.SizeBytes > 0, "; %s of %s %s", page.Size(on.AvailableBytes), page.Size(on.SizeBytes), on.FreeSpace().Available())
	lines.Add("volume", page.If(on.Path != "", "%s: %s%s", on.Path, ground(on), room))
	for _, s := range e.Machine.Servers {
		lines.Add("server", e.serverWords(s))
	}
	return lines
}

// ground is a file system and what it stands on, down to the disks.
func ground(on system.Volume) string {
	var text strings.Builder
	text.WriteString(on.FileSystem)
	if on.FileSystem != "overlay" && on.Device.Name != "" {
		text.WriteString(" on " + deviceName(on.Device))
	}
	seen := map[string]bool{}
	for _, l := range on.Below {
		word := " on "
		if seen[l.Via] { // a further disk of a RAID
			word = " and "
		}
		seen[l.Via] = true
		if l.FileSystem != "" {
			text.WriteString(word + l.FileSystem)
			word = " on "
		}
		if l.Details != nil {
			text.WriteString(word + deviceName(*l.Details))
		}
	}
	return text.String()
}

func (e *Examination) serverWords(s host.Server) string {
	return page.List(nameOf(s), "up "+page.Duration(e.Machine.At.Sub(s.Started).Round(time.Second)), page.If(s.StoreDir != "", "stores in %s", s.StoreDir), page.If(s.Resident > 0, "%s resident", page.Size(s.Resident)),
		page.If(s.MemLimit != "", "GOMEMLIMIT=%s", s.MemLimit), page.If(s.MaxProcs != "", "GOMAXPROCS=%s", s.MaxProcs), page.If(s.GC != "", "GOGC=%s", s.GC))
}

// Unseen is what could not be looked at.
func (e *Examination) Unseen() (lines page.Lines) {
	for _, note := range e.Volume.Notes {
		lines.Add("volume", note)
	}
	for _, u := range e.Machine.Unread {
		lines.Add(u.What, u.Why+page.If(u.Remedy != "", "; %s", u.Remedy))
	}
	return lines
}
