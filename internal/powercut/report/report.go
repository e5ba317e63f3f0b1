// Package report renders the result of power-cut tests and derives their verdict.
package report

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"storebench/internal/page"
	"storebench/internal/page/html"
	"storebench/internal/powercut"
	"storebench/internal/sys/volume"
	"storebench/results"
	"storebench/results/measure"
)

// Verification is the result of the power-cut tests on the volume of Dir.
type Verification struct {
	*powercut.Result
	Dir string
}

// Verdict fails if any cut lost data, and is inconclusive if no cut was verified.
func (v Verification) Verdict() results.Status {
	switch {
	case len(v.Of(powercut.Lost)) > 0:
		return results.Fail
	case len(v.Of(powercut.Kept)) == 0:
		return results.Inconclusive
	}
	return results.Pass
}

// Page has the answer, each cut, what was lost, and how to remove what the tests have left.
func (v Verification) Page() page.Page {
	cuts := page.Part{Title: "Power cuts"}
	var clean []string
	for _, c := range v.Cuts {
		cuts.Lines.Add("", fmt.Sprintf("%s, written for %s: %s", begun(c), seconds(c.Seconds), c.Status)+page.If(c.Why != "", ": %s", c.Why))
		if c.Kinds != nil {
			clean = append(clean, "storebench clean "+html.Visible(filepath.Join(v.Dir, volume.ScratchName(c.Test))))
		}
	}
	notes := page.Items("Notes", v.unsynced(),
		page.If(v.Broken > 0, "%s of the log did not count: cut off, or of something else.", measure.Plural(v.Broken, "line")))
	files := page.Part{Title: "The files of a test stay until you remove them", Code: strings.Join(clean, "\n")}
	return page.Page{
		Command: "powercut verify", Status: v.Verdict().String(), Lines: v.answer(),
		Parts: slices.Concat([]page.Part{cuts, v.kinds()}, v.losses(), []page.Part{notes, files}),
	}
}

// answer says what the cuts have shown, how much they prove, and what no cut shows.
func (v Verification) answer() (lines page.Lines) {
	lost, kept := len(v.Of(powercut.Lost)), len(v.Of(powercut.Kept))
	switch v.Verdict() {
	case results.Fail:
		lines.Add("LOST", fmt.Sprintf("this volume lost acknowledged data in %d of %s", lost, measure.Plural(lost+kept, "power cut")))
		lines.Add("to do", "One cut that loses something is proof: do not keep JetStream data on this volume as it is.")
		lines.Add("but", page.If(v.onlyServers(), "Plain files were all kept. What is lost was stored by nats-server's code, and may be its fault."))
	case results.Pass:
		lines.Add("KEPT", measure.Plural(kept, "power cut")+" lost nothing that this volume had acknowledged")
		lines.Add("but", fmt.Sprintf("That is evidence and no proof: with 95 %% confidence fewer than %.0f of 100 power cuts lose something here. "+
			"A disk that drops one flush in a hundred takes %d cuts to be found as surely. No cut shows what a battery hides; "+
			"a reset is none, and the end of a virtual machine tests its host's cache at most.", 100*powercut.LossAtMost(kept), powercut.CutsToFind(0.01)))
	default:
		lines.Add("NOT TESTED", "no power cut has shown anything")
	}
	powered := len(slices.DeleteFunc(v.Of(powercut.Kept), func(c powercut.Cut) bool { return c.Cache != "kept" }))
	lines.Add("cache", page.If(powered > 0, "In %s the device also had what it was never told to flush: it did not lose its power (a reset, a virtual "+
		"machine that was ended), or it has a battery, or was quick. Such a cut does not test its cache.", measure.Plural(powered, "cut")))
	return lines
}

// begun is when a test began, by the clock of that time.
func begun(c powercut.Cut) string { return page.Time(c.Started.UTC()) }

func number(n uint64) string { return measure.Comma(int64(n)) }

func seconds(s float64) string { return measure.FormatFixed(s, measure.Seconds) }

// kinds adds up the cuts for each kind of operation.
func (v Verification) kinds() page.Part {
	var all []powercut.Outcome
	for _, c := range v.Cuts {
		for _, o := range c.Kinds {
			i := slices.IndexFunc(all, func(have powercut.Outcome) bool { return have.Kind == o.Kind })
			if i < 0 {
				i, all = len(all), append(all, powercut.Outcome{Kind: o.Kind, Title: o.Title})
			}
			all[i].Checked += o.Checked
			all[i].Missing += o.Missing
			all[i].Disordered += o.Disordered
			all[i].Damaged += o.Damaged
		}
	}
	p := page.Part{Title: "Operations", Columns: []string{"operation", "#looked for", "#missing", "#out of order", "#damaged"}}
	for _, o := range all {
		if o.Checked > 0 {
			p.Rows = append(p.Rows, []string{o.Title, number(o.Checked), number(o.Missing), number(o.Disordered), number(o.Damaged)})
		}
	}
	return p
}

// losses say when what is lost was acknowledged.
func (v Verification) losses() (parts []page.Part) {
	for _, c := range v.Of(powercut.Lost) {
		p := page.Part{Title: "Lost in the test of " + begun(c) + ", by when it was acknowledged"}
		for _, o := range c.Kinds {
			p.Lines.Add("",
				page.If(o.Lost() > 0, "%s to %s before the end of the log: %s of %s", seconds(o.First), seconds(o.Last), number(o.Lost()), o.Title),
				page.If(o.Error != "", "%s cannot be read: %s", o.Title, o.Error))
		}
		parts = append(parts, p)
	}
	return parts
}

// unsynced says what a server in default mode loses, which is no fault of the volume.
func (v Verification) unsynced() string {
	longest := 0.0
	for _, c := range v.Cuts {
		for _, o := range c.Kinds {
			if o.Unsynced != nil && o.Unsynced.Lost > 0 {
				longest = max(longest, o.Unsynced.Seconds)
			}
		}
	}
	return page.If(longest > 0, "By default nats-server acknowledges messages before they are synced: here it lost those of the last %s, which is no fault of the volume.", seconds(longest))
}

// onlyServers says whether nothing was lost but what nats-server's code had stored.
func (v Verification) onlyServers() bool {
	some := false
	for _, c := range v.Of(powercut.Lost) {
		for _, o := range c.Kinds {
			server := strings.HasPrefix(o.Kind, "stream-") || o.Kind == "term-vote"
			if o.Lost() > 0 && !server {
				return false
			}
			some = some || o.Lost() > 0
		}
	}
	return some
}
