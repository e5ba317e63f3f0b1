package checkreport

import (
	"cmp"
	"slices"
	"strings"

	"storebench/internal/report/page"
	"storebench/internal/results"
)

// ScreenHeight is the number of lines that the text of a report should not exceed, at 80 columns.
const ScreenHeight = 30

// VerboseHeight is the same with -v, for one volume.
const VerboseHeight = 120

// The titles of the parts that fitScreen may leave to -v.
const (
	changesTitle   = "Changes from the baseline"
	latencyTitle   = "Latency distributions"
	rehearsalTitle = "Rehearsal"
	volumesTitle   = "Volumes"
	NotesTitle     = "Notes"
)

// fitScreen shortens the text of a check with problems until it fits the screen. It first leaves out the changes that the
// answer repeats, then the notes, the situations that passed, and last the latencies.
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
		shown := cmp.Or(p.Parts[i].Abridged, &p.Parts[i])
		p.Parts[i].Abridged = withoutRows(*shown, func(name string, outcome page.CheckResult) bool {
			return name != steadyLoad && (outcome == page.Passed || outcome == "")
		})
		p.Parts[i].Abridged.Footnote = ""
	}
	if i := find(latencyTitle); i >= 0 && isTooLong() {
		p.Parts[i].Visibility = page.Verbose
		p.More = "For the latencies, the notes and all checks, add -v."
	}
	// What real servers did says more than the measurements from which the models predict it.
	for _, title := range []string{SituationsTitle, volumesTitle} {
		if i := find(title); i >= 0 && find(rehearsalTitle) >= 0 && isTooLong() {
			p.Parts[i].Visibility = page.Verbose
			p.More = "For the measurements of the volumes, the notes and all checks, add -v."
		}
	}
}
