package render

import (
	"io"

	"storebench/internal/page/html"
)

var _ = register(Format{Name: "html", Render: renderHTML, Compare: compareHTML})

func renderHTML(w io.Writer, r Report) error {
	d := &drawing{}
	p := pageOf(r.whole(), d)
	if len(d.charts) > 0 {
		p.Script = html.Figure{Template: "charts.js", Data: d.charts}
	}
	return p.HTML(w)
}

func compareHTML(w io.Writer, c Comparison) error { return comparePage(c).HTML(w) }

// drawing are the charts of a page, by number.
type drawing struct{ charts []chart }

// htmlMark is a sign in a chart that stands for something.
type htmlMark struct{ Class, Text string }

// htmlChart is a chart, by its number in the page's data, and as a table.
type htmlChart struct {
	ID      int
	Caption string
	Legend  []string
	Areas   bool // its series are areas
	Marks   []htmlMark
	Table   html.Table
}

// draw puts charts on a page, if there is one that can show them.
func (d *drawing) draw(charts ...chart) html.Figure {
	if d == nil || len(charts) == 0 {
		return html.Figure{}
	}
	var all []htmlChart
	for _, c := range charts {
		all = append(all, htmlChart{ID: len(d.charts), Caption: c.caption, Legend: c.Series, Areas: c.Kind == "stack", Marks: c.marks, Table: c.table()})
		d.charts = append(d.charts, c)
	}
	return html.Figure{Template: "charts", Data: all}
}
