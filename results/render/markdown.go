package render

import "io"

var _ = register(Format{Name: "markdown", Render: renderMarkdown, Compare: compareMarkdown})

func renderMarkdown(w io.Writer, r Report) error { return reportPage(r.withDetails(), nil).Markdown(w) }

func compareMarkdown(w io.Writer, c Comparison) error { return comparePage(c).Markdown(w) }
