package render

import (
	"io"

	"storebench/results"
	"storebench/results/page"
	"storebench/results/render/html"
)

var _ = register(Format{Name: "html", Render: renderHTML, Compare: compareHTML, Survey: surveyHTML})

func renderHTML(w io.Writer, r Report) error {
	told := tell(r.whole())
	told.drawing = &drawing{}
	p := pageOf(told)
	if told.Run.Kind() != results.Sweeping && told.Run.Kind() != results.Counting {
		p.Parts = append(p.Parts, page.Part{Title: "How it was judged", Folded: true, Figure: html.Figure{Template: "method", Data: told.Run.Kind() == results.Planning}})
	}
	if len(told.drawing.charts) > 0 {
		p.Script = html.Figure{Template: "charts.js", Data: told.drawing.charts}
	}
	return p.HTML(w)
}

func compareHTML(w io.Writer, c Comparison) error { return comparePage(c, true).HTML(w) }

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
func (s story) draw(charts ...chart) html.Figure {
	if s.drawing == nil || len(charts) == 0 {
		return html.Figure{}
	}
	var all []htmlChart
	for _, c := range charts {
		all = append(all, htmlChart{ID: len(s.drawing.charts), Caption: c.caption, Legend: c.Series, Areas: c.Kind == "stack", Marks: c.marks, Table: c.table()})
		s.drawing.charts = append(s.drawing.charts, c)
	}
	return html.Figure{Template: "charts", Data: all}
}

// stepCharts draw the latencies of a step, and what its largest values were made of.
func stepCharts(run *results.Run, step results.Step) (all []chart) {
	if lines := latencyLines(step); len(lines) > 0 {
		all = append(all, percentileChart(lines), timeChart(run, lines, step))
	}
	all = append(all, stackCharts(step)...)
	for i := range all {
		all[i].caption += ", " + step.Title()
	}
	return all
}
