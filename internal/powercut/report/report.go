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

// Page shows the verdict, each cut, the losses and the commands that remove the test files.
func (v Verification) Page() page.Page {
	cuts := page.Part{Title: "Power cuts"}
	var clean []string
	for _, c := range v.Cuts {
		cuts.Lines.Add("", fmt.Sprintf("%s, written for %s: %s", formatStart(c), formatSeconds(c.Seconds), c.Status)+page.If(c.Why != "", ": %s", c.Why))
		if c.Kinds != nil {
			clean = append(clean, "storebench clean "+html.Visible(filepath.Join(v.Dir, volume.ScratchName(c.Test))))
		}
	}
	notes := page.Items("Notes", v.unsyncedNote(),
		page.If(v.Broken > 0, "%s of the log did not count: cut off, or of something else.", measure.Plural(v.Broken, "line")))
	files := page.Part{Title: "The files of a test stay until you remove them", Code: strings.Join(clean, "\n")}
	return page.Page{
		Command: "powercut verify", Status: v.Verdict().String(), Lines: v.summary(),
		Parts: slices.Concat([]page.Part{cuts, v.operationsPart()}, v.lossParts(), []page.Part{notes, files}),
	}
}

// summary states the verdict and the limits of its evidence.
func (v Verification) summary() (lines page.Lines) {
	lost, kept := len(v.Of(powercut.Lost)), len(v.Of(powercut.Kept))
	switch v.Verdict() {
	case results.Fail:
		lines.Add("LOST", fmt.Sprintf("this volume lost acknowledged data in %d of %s", lost, measure.Plural(lost+kept, "power cut")))
		lines.Add("to do", "One cut that loses something is proof: do not keep JetStream data on this volume as it is.")
		lines.Add("but", page.If(v.onlyServerDataLost(), "Plain files were all kept. What is lost was stored by nats-server's code, and may be its fault."))
	case results.Pass:
		lines.Add("KEPT", measure.Plural(kept, "power cut")+" lost nothing that this volume had acknowledged")
		lines.Add("but", fmt.Sprintf("That is evidence and no proof: with 95 %% confidence fewer than %.0f of 100 power cuts lose something here. "+
			"A disk that drops one flush in a hundred takes %d cuts to be found as surely. No cut shows what a battery hides; "+
			"a reset is none, and the end of a virtual machine tests its host's cache at most.", 100*powercut.MaxLossProbability(kept), powercut.CutsToDetect(0.01)))
	default:
		lines.Add("NOT TESTED", "no power cut has shown anything")
	}
	cacheKept := len(slices.DeleteFunc(v.Of(powercut.Kept), func(c powercut.Cut) bool { return c.Cache != "kept" }))
	lines.Add("cache", page.If(cacheKept > 0, "In %s the device also had what it was never told to flush: it did not lose its power (a reset, a virtual "+
		"machine that was ended), or it has a battery, or was quick. Such a cut does not test its cache.", measure.Plural(cacheKept, "cut")))
	return lines
}

func formatStart(c powercut.Cut) string { return page.Time(c.Started.UTC()) }

func formatCount(n uint64) string { return measure.Comma(int64(n)) }

func formatSeconds(s float64) string { return measure.FormatFixed(s, measure.Seconds) }

// operationsPart sums the outcomes of all cuts by kind.
func (v Verification) operationsPart() page.Part {
	var totals []powercut.Outcome
	for _, c := range v.Cuts {
		for _, o := range c.Kinds {
			i := slices.IndexFunc(totals, func(total powercut.Outcome) bool { return total.Kind == o.Kind })
			if i < 0 {
				i, totals = len(totals), append(totals, powercut.Outcome{Kind: o.Kind, Title: o.Title})
			}
			totals[i].Checked += o.Checked
			totals[i].Missing += o.Missing
			totals[i].Disordered += o.Disordered
			totals[i].Damaged += o.Damaged
		}
	}
	p := page.Part{Title: "Operations", Columns: []string{"operation", "#looked for", "#missing", "#out of order", "#damaged"}}
	for _, o := range totals {
		if o.Checked > 0 {
			p.Rows = append(p.Rows, []string{o.Title, formatCount(o.Checked), formatCount(o.Missing), formatCount(o.Disordered), formatCount(o.Damaged)})
		}
	}
	return p
}

// lossParts lists when the lost operations were acknowledged.
func (v Verification) lossParts() (parts []page.Part) {
	for _, c := range v.Of(powercut.Lost) {
		p := page.Part{Title: "Lost in the test of " + formatStart(c) + ", by when it was acknowledged"}
		for _, o := range c.Kinds {
			p.Lines.Add("",
				page.If(o.Lost() > 0, "%s to %s before the end of the log: %s of %s", formatSeconds(o.First), formatSeconds(o.Last), formatCount(o.Lost()), o.Title),
				page.If(o.Error != "", "%s cannot be read: %s", o.Title, o.Error))
		}
		parts = append(parts, p)
	}
	return parts
}

// unsyncedNote explains the loss that the default sync_interval allows.
func (v Verification) unsyncedNote() string {
	maxSeconds := 0.0
	for _, c := range v.Cuts {
		for _, o := range c.Kinds {
			if o.Unsynced != nil && o.Unsynced.Lost > 0 {
				maxSeconds = max(maxSeconds, o.Unsynced.Seconds)
			}
		}
	}
	return page.If(maxSeconds > 0, "By default nats-server acknowledges messages before they are synced: here it lost those of the last %s, which is no fault of the volume.", formatSeconds(maxSeconds))
}

// onlyServerDataLost reports whether all lost data was written by nats-server's code.
func (v Verification) onlyServerDataLost() bool {
	lost := false
	for _, c := range v.Of(powercut.Lost) {
		for _, o := range c.Kinds {
			server := strings.HasPrefix(o.Kind, "stream-") || o.Kind == "term-vote"
			if o.Lost() > 0 && !server {
				return false
			}
			lost = lost || o.Lost() > 0
		}
	}
	return lost
}
