package render

import "io"

var _ = register(Format{Name: "log", Render: renderLog})

// renderLog writes the report for whoever reads the log, and the document for
// whoever wants to judge the run again when the container is gone.
func renderLog(w io.Writer, r Report) error {
	if err := renderText(w, r); err != nil {
		return err
	}
	data, err := r.EncodeLog()
	if err != nil {
		return err
	}
	_, err = w.Write(append([]byte("\n"), data...))
	return err
}
