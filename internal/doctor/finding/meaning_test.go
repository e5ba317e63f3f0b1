package finding

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestMeanings: each entry is well formed, says what to do, and is not hidden by one before it.
func TestMeanings(t *testing.T) {
	row := regexp.MustCompile(`^(?:#|\n|(?:=|has|like|of|in|why|says|now|then) )`)
	for line := range strings.Lines(meaningsText) {
		if !row.MatchString(line) || strings.Count(line, "`")%2 != 0 {
			t.Errorf("not a row: %s", line)
		}
	}
	marks := []string{"fail", "store", "symptom", Aside, Cause, Follows, Advice, Stays, Link, Repeats, Lasts, OfStart, Ends, AnyEnd}
	filled := strings.NewReplacer("{why}", "", "{of}", "", "{port}", "", "{error}", "")
	replaces := regexp.MustCompile(`(?s)consumer.*create it a(gain|new)|create the consumer a(gain|new)`)
	for _, m := range Meanings() {
		name, part := m.Name+": "+m.What+m.Why, Table().Topics
		switch {
		case m.Why != "":
			part = Table().Reasons
		case m.Like != nil && m.Now != nil:
			continue // TestOutside in logs has lines for them
		case m.Name == "stranger":
			part = Table().Strangers
		case m.in != nil:
			part = Table().InFinding[m.in[0]]
		case m.What == "" || m.Now == nil && m.After == nil:
			t.Errorf("%s says too little", name)
		case m.of != nil:
			part = Table().OfKind[m.of[0]]
		}
		if slices.ContainsFunc(m.marks, func(mark string) bool { return !slices.Contains(marks, mark) }) ||
			slices.ContainsFunc(m.in, func(in string) bool { return table[in] == nil }) || strings.Contains(filled.Replace(m.What), "{") {
			t.Errorf("%s names a mark, a finding or a blank that there is not", name)
		}
		steps := strings.Join(slices.Concat(m.Now, m.After), "\n")
		if replaces.MatchString(m.What+steps) && !strings.Contains(m.What, "was not created") && !strings.Contains(steps, "an interest stream") || strings.Contains(steps, "{new") {
			t.Errorf("%s does not say what a new consumer may lose: %s", name, steps)
		}
		line := ""
		for _, words := range m.has {
			line += words[0].text + " "
			if slices.ContainsFunc(words, func(w word) bool { return w.text != strings.ToLower(w.text) }) {
				t.Fatalf("%s: words are in small letters: %v", name, words)
			}
		}
		if got := part.Find(line); got != m {
			t.Errorf("%s is hidden by %+v", name, got)
		}
	}
}
