package render

import "io"

var _ = register(Format{Name: "brief", Render: renderBrief})

// renderBrief is the text report without all that holds: for a container's
// termination message, a chat, a person in a hurry.
func renderBrief(w io.Writer, r Report) error {
	r.Detail = Brief
	return renderText(w, r)
}
