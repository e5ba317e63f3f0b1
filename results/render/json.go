package render

import (
	"encoding/json"
	"io"
)

var _ = register(Format{Name: "json", Render: renderJSON, Compare: compareJSON})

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

func writeJSON(w io.Writer, data any) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", " ")
	return enc.Encode(data)
}
