package serverlog

import (
	"bytes"
	"regexp"
	"strings"
)

// record holds one that has a line for each field: JSON with indents, or an entry as journalctl exports it, or shows it verbosely.
type record struct {
	lines []string
	size  int
}

var (
	// journalField finds a field of a journal's entry, verboseHead its time and cursor.
	journalField = regexp.MustCompile(`^\s*([A-Z_][A-Z0-9_]*)=(.*)`)
	verboseHead  = regexp.MustCompile(`^\S+ [\d-]+ [\d:.]+ \S+ \[s=\S+\]$`)
)

// beginsRecord is asked of each line, and costs little.
func beginsRecord(line []byte) bool {
	line = bytes.TrimSpace(line)
	return string(line) == "{" || bytes.HasPrefix(line, []byte("__CURSOR=")) || bytes.HasSuffix(line, []byte("]")) && verboseHead.Match(line)
}

// add takes a line if it is the record's, and says whether more may follow.
func (r *record) add(line string) (taken, more bool) {
	first := r.lines[0]
	if indent, isJSON := strings.CutSuffix(first, "{"); isJSON {
		more = strings.HasPrefix(line, indent+" ") || strings.HasPrefix(line, indent+"\t")
		taken = more || strings.TrimSuffix(line, ",") == indent+"}"
	} else {
		taken = journalField.MatchString(line) && !beginsRecord([]byte(line))
		more = taken
	}
	if taken {
		r.lines, r.size = append(r.lines, line), r.size+len(line)
	}
	return taken, more && r.size < readSize
}

// carried is the line in a record; an empty one where it has none.
func (r *record) carried(p Parser) (first wrapped, more []wrapped) {
	if strings.HasSuffix(r.lines[0], "{") {
		whole := strings.TrimSuffix(strings.Join(r.lines, ""), ",")
		if first, more = p.unwrap(whole); first.line == whole {
			return wrapped{}, nil
		}
		return first, more
	}
	fields := map[string]any{"date": r.lines[0]}
	for _, line := range r.lines[1:] {
		m := journalField.FindStringSubmatch(line)
		fields[m[1]] = m[2]
	}
	return p.carried(fields)
}
