package servers

import (
	"fmt"
	"strings"

	"storebench/internal/nats/heap"
	"storebench/internal/page"
	"storebench/results/measure"
)

// Heap is a heap profile of a nats-server and what is known beside it.
type Heap struct {
	Version string `json:"server_version,omitempty"`
	// Resident is the process's resident memory in bytes, 0 when it is not known.
	Resident int64         `json:"resident,omitempty"`
	Profile  *heap.Profile `json:"profile"`
	Stats    *heap.Stats   `json:"runtime,omitempty"` // nil when they are not known
	Parts    []heap.Part   `json:"resident_parts,omitempty"`
}

// Page shows a heap profile.
func (h *Heap) Page() page.Page {
	bounds := page.Part{Title: "What limits the others"}
	_, others := h.large()
	for _, s := range others {
		bounds.Lines.Add(s.Name, "bound: "+s.Bound)
		bounds.Lines.Add("", "change: "+s.Change)
	}
	return page.Page{Command: "heap", Lines: h.answer(), Parts: append(h.tables(), bounds)}
}

// answer is what takes the memory, what bounds that and what makes it smaller, in a few lines.
func (h *Heap) answer() (lines page.Lines) {
	p := h.Profile
	used := fmt.Sprintf("the %s in use%s", page.Size(p.Bytes), page.If(h.Version != "", " in nats-server %s", h.Version))
	if largest, _ := h.large(); largest != nil {
		lines.Add("heap", fmt.Sprintf("%s of %s is for: %s", percent(largest.Bytes, p.Bytes), used, largest.Title))
		lines.Add("bound", largest.Bound)
		lines.Add("change", largest.Change)
	} else {
		lines.Add("heap", fmt.Sprintf("%s of %s is for what storebench does not know: see the stacks below", percent(p.Rest, p.Bytes), used))
	}
	r, derived := h.resident(), page.If(h.Resident == 0, ", by Go's own figures and without the program")
	lines.Add("resident", page.If(r > 0, "%s, %.3g times the profile%s", page.Size(r), float64(r)/float64(max(1, p.Bytes)), derived))
	return lines
}

// resident is what is known of resident memory: the process's, else what the runtime's
// figures make together.
func (h *Heap) resident() int64 {
	if h.Resident > 0 {
		return h.Resident
	}
	var sum int64
	for _, p := range h.Parts {
		sum += p.Bytes
	}
	return sum
}

// large is the factor that has most of the profile, nil where that is unknown, and the others of at least a twentieth.
func (h *Heap) large() (largest *heap.Share, others []heap.Share) {
	p := h.Profile
	for i, s := range p.Factors {
		switch {
		case i == 0 && s.Bytes >= p.Rest:
			largest = &s
		case s.Bytes >= p.Bytes/20:
			others = append(others, s)
		}
	}
	return largest, others
}

func percent(n, of int64) string { return fmt.Sprintf("%.0f %%", 100*float64(n)/float64(max(1, of))) }

// tables are the factors, the parts of resident memory, and the unknown stacks.
func (h *Heap) tables() []page.Part {
	factors := page.Part{Title: "In use at the last finished garbage collection, by what it is for", Columns: []string{"factor", "#bytes", "#share", "#stacks", "what"}}
	for _, s := range h.Profile.Factors {
		factors.Rows = append(factors.Rows, []string{s.Name, page.Size(s.Bytes), percent(s.Bytes, h.Profile.Bytes), measure.Comma(int64(s.Stacks)), s.Title})
	}
	if rest := h.Profile.Rest; rest > 0 {
		factors.Rows = append(factors.Rows, []string{"unknown", page.Size(rest), percent(rest, h.Profile.Bytes), "", "no rule knows these stacks"})
	}
	parts := page.Part{Title: "Resident memory", Columns: []string{"part", "#bytes", "#share", "what"}}
	for _, p := range h.Parts {
		parts.Rows = append(parts.Rows, []string{p.Name, signedSize(p.Bytes), percent(p.Bytes, h.resident()), p.Title})
	}
	unknown := page.Part{Title: "Stacks that no rule knows, the largest first", Columns: []string{"#bytes", "functions"}}
	for _, s := range h.Profile.Unknown {
		unknown.Rows = append(unknown.Rows, []string{page.Size(s.Bytes), strings.Join(s.Functions, " < ")})
	}
	return []page.Part{factors, parts, unknown}
}

// signedSize is a size that may be below 0.
func signedSize(n int64) string {
	if n < 0 {
		return "-" + page.Size(-n)
	}
	return page.Size(n)
}
