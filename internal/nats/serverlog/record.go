package serverlog

import "strings"

// record holds JSON with indents, from its first line, which is a brace alone.
type record struct {
	lines []string
	size  int
}

// add takes a line if it is the record's, and says whether more may follow.
func (r *record) add(line string) (taken, more bool) {
	indent, _, _ := strings.Cut(r.lines[0], "{")
	more = strings.HasPrefix(line, indent+" ") || strings.HasPrefix(line, indent+"\t")
	if taken = more || strings.TrimSuffix(line, ",") == indent+"}"; taken {
		r.lines, r.size = append(r.lines, line), r.size+len(line)
	}
	return taken, more && r.size < readSize
}

// release gives the line that the record carries; where it was something else, its own lines.
func (r *record) release(p Parser, take func(wrapped, []wrapped)) {
	whole := strings.TrimSuffix(strings.Join(r.lines, ""), ",")
	if first, more := p.unwrap(whole); first.line != whole && first.line != "" {
		take(first, more)
	} else {
		for _, line := range r.lines {
			take(p.unwrap(line))
		}
	}
	*r = record{}
}
