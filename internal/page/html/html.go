// Package html is what every HTML page of storebench has in common: templates, style
// and script stand in its directory, and a page needs no network. What a page tells is
// of those who write it.
package html

import (
	"bytes"
	"embed"
	"fmt"
	"html/template"
	"io"
	"regexp"
	"strings"
)

// files are the pages' templates, style and script, and uPlot with its licence.
//
//go:embed *.tmpl *.css charts.js uplot
var files embed.FS

var pages = parsed()

func parsed() *template.Template {
	t := template.New("")
	t.Funcs(template.FuncMap{"code": code, "script": script, "style": style, "library": library, "figure": func(f Figure) (template.HTML, error) {
		var out bytes.Buffer
		if f.Template == "" {
			return "", nil
		}
		err := t.ExecuteTemplate(&out, f.Template, f.Data)
		return template.HTML(out.String()), err
	}})
	return template.Must(t.ParseFS(files, "*.tmpl"))
}

// Figure is a part of a page by the name of its template, with the data that it takes.
type Figure struct {
	Template string
	Data     any
}

// commands stand in backquotes.
var commands = regexp.MustCompile("`([^`]+)`")

// code is a text as HTML, its commands as code.
func code(text string) template.HTML {
	return template.HTML(commands.ReplaceAllString(template.HTMLEscapeString(text), "<code>$1</code>"))
}

// Asset is a file of this directory as it is.
func Asset(name string) (string, error) {
	data, err := files.ReadFile(name)
	return string(data), err
}

// script is a file of this directory as a page runs it.
func script(name string) (template.JS, error) {
	text, err := Asset(name)
	return template.JS(text), err
}

// style is a file of this directory as a page is styled by it.
func style(name string) (template.CSS, error) {
	text, err := Asset(name)
	return template.CSS(text), err
}

// library is what draws the charts. Its licence asks to go where the library goes.
func library() (template.JS, error) {
	licence, err := Asset("uplot/LICENSE")
	if err != nil {
		return "", err
	}
	code, err := script("uplot/uPlot.iife.min.js")
	return template.JS("/*\n"+strings.ReplaceAll(licence, "*/", "* /")+"*/\n") + code, err
}

// Table is a table whose first column names the rows; all others are set to the right.
type Table struct {
	Caption string
	Header  []string
	Rows    [][]string
}

// Write writes page.html.tmpl. All text in the data is escaped, and control characters are replaced.
func Write(w io.Writer, data any) error {
	var out bytes.Buffer
	if err := pages.ExecuteTemplate(&out, "page.html.tmpl", data); err != nil {
		return fmt.Errorf("write the page: %w", err)
	}
	_, err := w.Write(bytes.Map(Printable, out.Bytes()))
	return err
}
