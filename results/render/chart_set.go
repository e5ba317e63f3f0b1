package render

import (
	"storebench/internal/page"
)

// chartSet collects the charts of a page. A chart's index is its ID.
type chartSet struct{ charts []*chart }

// htmlChart is the template data of one chart.
type htmlChart struct {
	ID                                     int
	Title, Finding, Evidence, Status, Note string
	Table                                  page.Part
}

// enabled reports whether the format of the page has charts. The set of any other format is nil.
func (s *chartSet) enabled() bool { return s != nil }

// add appends the charts that have data to the set, and returns their figure. A nil set, for a format without
// charts, ignores them.
func (s *chartSet) add(charts ...*chart) page.Figure {
	if !s.enabled() {
		return page.Figure{}
	}
	var figures []htmlChart
	for _, c := range charts {
		if c.hasData() {
			figures = append(figures, htmlChart{
				ID:       len(s.charts),
				Title:    c.title,
				Finding:  c.finding,
				Evidence: c.evidence,
				Status:   c.status,
				Note:     c.note,
				Table:    c.table(),
			})
			s.charts = append(s.charts, c)
		}
	}
	if figures == nil {
		return page.Figure{}
	}
	return page.Figure{Template: "charts", Data: figures}
}

// addWithLead is like add, but returns the first chart with data as a figure of its own. That lead figure is
// shown right below the verdict.
func (s *chartSet) addWithLead(charts []*chart) (lead, others page.Figure) {
	for i, c := range charts {
		if c.hasData() {
			c.Tall = true
			return s.add(c), s.add(charts[i+1:]...)
		}
	}
	return page.Figure{}, page.Figure{}
}

// script returns the script that draws the charts, or nothing if there are none.
func (s *chartSet) script() page.Figure {
	if len(s.charts) == 0 {
		return page.Figure{}
	}
	return page.Figure{Template: "charts.js", Data: s.charts}
}
