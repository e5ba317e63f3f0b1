package render

import (
	"fmt"
	"io"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"

	"storebench/results/page"
)

// sheet is a table of text.
type sheet struct{ table table.Writer }

// newSheet returns a sheet with the heads of its columns.
func newSheet(header ...any) *sheet {
	t := page.NewTable()
	t.AppendHeader(header)
	return &sheet{t}
}

// alignRight aligns a column to the right; the first is number 1.
func (s *sheet) alignRight(column int) {
	s.table.SetColumnConfigs([]table.ColumnConfig{{Number: column, Align: text.AlignRight, AlignHeader: text.AlignRight}})
}

// row adds a row of the table. A line break would make two rows of one.
func (s *sheet) row(cells ...string) {
	row := make(table.Row, len(cells))
	for i, cell := range cells {
		row[i] = strings.ReplaceAll(cell, "\n", " ")
	}
	s.table.AppendRow(row)
}

// write writes the sheet after an empty line.
func (s *sheet) write(w io.Writer) {
	fmt.Fprintln(w)
	for line := range strings.SplitSeq(s.table.Render(), "\n") {
		fmt.Fprintln(w, strings.TrimRight(line, " "))
	}
}
