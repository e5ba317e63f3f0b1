package page

import "strings"

// Height returns the number of lines of the page's default text, on a terminal of 80 columns.
func (p Page) Height() int { return p.forText(Options{}).printedHeight() }

// printedHeight returns the number of lines that all parts of p take at the default width.
func (p Page) printedHeight() int {
	out := printer{tableWidth: defaultWidth, textWidth: defaultWidth}
	out.writePage(p)
	return strings.Count(out.String(), "\n")
}
