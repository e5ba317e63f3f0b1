package checkreport

import (
	"slices"
	"strings"

	"storebench/internal/report/page"
	"storebench/internal/results"
)

// ScreenHeight is the number of lines that the text of a report should not exceed, at 80 columns.
const ScreenHeight = 30

// The titles of the parts that fitScreen may leave to -v.
const (
	changesTitle = "Changes from the baseline"
	NotesTitle   = "Notes"
)

// fitScreen shortens the text of a check with problems until it fits the screen. It first leaves out the changes that the
// answer repeats, then the notes, and then the situations that passed.
func fitScreen(p *page.Page) {
	isTooLong := func() bool { return p.Status != results.Pass.String() && p.Height() > ScreenHeight }
	find := func(title string) int {
		return slices.IndexFunc(p.Parts, func(part page.Part) bool { return strings.HasPrefix(part.Title, title) && !part.Empty() })
	}
	if i := find(changesTitle); i >= 0 && isTooLong() {
		p.Parts[i].Visibility = page.Verbose
	}
	if i := find(NotesTitle); i >= 0 && isTooLong() {
		p.Parts[i].Visibility = page.Verbose
		p.More = "For the notes, all checks and what was not tested, add -v."
	}
	if i := find(SituationsTitle); i >= 0 && isTooLong() {
		p.Parts[i].Abridged = new(withoutPassedSituations(p.Parts[i]))
	}
}

// withoutPassedSituations returns the rows of the table of situations that have the steady load or a problem.
func withoutPassedSituations(all page.Part) page.Part {
	p := page.Part{Title: all.Title, Columns: all.Columns, KeepTogether: true, Visibility: all.Visibility}
	for i, row := range all.Rows {
		if row[0] == steadyLoad || all.Outcomes[i] != page.Passed && all.Outcomes[i] != "" {
			addSituationRow(&p, all.Outcomes[i], all.Bars[i], all.Remarks[i], row...)
		}
	}
	return p
}
