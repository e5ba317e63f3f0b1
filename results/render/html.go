package render

import (
	"io"

	"storebench/internal/page/html"
)

var _ = register(Format{Name: "html", Render: renderHTML, Compare: compareHTML})

func renderHTML(w io.Writer, r Report) error {
	figures := &chartSet{}
	p := reportPage(r.withDetails(), figures)
	if len(figures.charts) > 0 {
		p.Script = html.Figure{Template: "charts.js", Data: figures.charts}
	}
	return p.HTML(w)
}

func compareHTML(w io.Writer, c Comparison) error { return comparePage(c).HTML(w) }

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
		figures = append(figures, htmlChart{ID: len(s.charts), Caption: c.caption, Legend: c.Series, Areas: c.Kind == "stack", Marks: c.marks, Table: c.table()})
		s.charts = append(s.charts, c)
	}
	return html.Figure{Template: "charts", Data: figures}
}
