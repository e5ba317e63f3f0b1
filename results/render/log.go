package render

import "io"

var _ = register(Format{Name: "log", Render: renderLog})

// renderLog writes the text report followed by the encoded result file, so that the result can be
// recovered from a container's log.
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
