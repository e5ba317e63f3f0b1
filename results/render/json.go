package render

import (
	"bytes"
	"encoding/json"
	"io"
)

var _ = register(Format{Name: "json", Render: renderJSON, Compare: compareJSON, Survey: surveyJSON})

// renderJSON writes the run document, which storebench report reads again.
func renderJSON(w io.Writer, r Report) error {
	data, err := r.Encode()
	if err != nil {
		return err
	}
	_, err = w.Write(data)
	return err
}

// compareJSON writes the comparison. It is no run document: a reader of those
// refuses it.
func compareJSON(w io.Writer, c Comparison) error { return writeJSON(w, c.Comparison) }

// surveyJSON writes the survey, which is no run document either.
func surveyJSON(w io.Writer, s Survey) error { return writeJSON(w, s.Survey) }

func writeJSON(w io.Writer, data any) error {
	var out bytes.Buffer
	enc := json.NewEncoder(&out)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", " ")
	if err := enc.Encode(data); err != nil {
		return err
	}
	_, err := w.Write(out.Bytes())
	return err
}
