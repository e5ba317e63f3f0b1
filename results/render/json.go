package render

import (
	"encoding/json"
	"io"
)

var _ = register(Format{Name: "json", Render: renderJSON, Compare: compareJSON})

// renderJSON writes the result file, which storebench report can read.
func renderJSON(w io.Writer, r Report) error {
	data, err := r.Encode()
	if err != nil {
		return err
	}
	_, err = w.Write(data)
	return err
}

// compareJSON writes the comparison, which is not a result file.
func compareJSON(w io.Writer, c Comparison) error { return writeJSON(w, c.Comparison) }

func writeJSON(w io.Writer, data any) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", " ")
	return enc.Encode(data)
}
