package render

import (
	"storebench/internal/page/html"
)

// chartSet collects the charts of a page. A chart's index is its ID.
type chartSet struct{ charts []chart }

// legendMark is the legend entry of a reference line or band.
type legendMark struct{ Class, Text string }

// htmlChart is the template data of one chart.
type htmlChart struct {
	ID      int
	Caption string
	Legend  []string
	Areas   bool // stacked areas instead of lines
	Marks   []legendMark
	Table   html.Table
}

// add appends charts to the set and returns their figure. A nil set, for a format without charts,
// ignores them.
func (s *chartSet) add(charts ...chart) html.Figure {
	if s == nil || len(charts) == 0 {
		return html.Figure{}
	}
	var figures []htmlChart
	for _, c := range charts {
		figures = append(figures, htmlChart{
			ID: len(s.charts), Caption: c.caption, Legend: c.Series, Areas: c.Kind == "stack", Marks: c.marks,
			Table: c.table(),
		})
		s.charts = append(s.charts, c)
	}
	return html.Figure{Template: "charts", Data: figures}
}

// script returns the script that draws the charts, or nothing if there are none.
func (s *chartSet) script() html.Figure {
	if len(s.charts) == 0 {
		return html.Figure{}
	}
	return html.Figure{Template: "charts.js", Data: s.charts}
}
