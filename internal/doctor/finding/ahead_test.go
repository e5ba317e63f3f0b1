package finding

import (
	"slices"
	"strings"
	"testing"

	"storebench/internal/nats/defect"
	"storebench/results"
)

// TestAheadFits: the first lines have the whole sentence of a defect that is ahead, and a step.
func TestAheadFits(t *testing.T) {
	for _, d := range defect.All() {
		for _, fact := range d.Ahead {
			found := Ahead("", []Place{{Name: "SHOP > ORDERS", Facts: Facts{fact: true}}})
			f := found[slices.IndexFunc(found, func(f *Finding) bool { return f.Name == d.Name })]
			f.Now = []string{d.Before} // as where the version is known
			lines, _ := Answer(results.Pass, []*Finding{f})
			if text := strings.Join(lines.Text(), "\n"); strings.Contains(text, "…") || !strings.Contains(text, "\nnow") {
				t.Errorf("%s:\n%s", d.Name, text)
			}
		}
	}
}
