package profiles_test

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"storebench/profiles"
)

// The table in docs/limits.md lists exactly the built-in thresholds, with their level in each profile.
func TestThresholdsAreDocumented(t *testing.T) {
	documented := readThresholdTable(t, "../docs/limits.md")
	if diff := cmp.Diff(builtinThresholds(t), documented.levels); diff != "" {
		t.Errorf("levels of limits (- profiles, + docs/limits.md):\n%s", diff)
	}
	for _, threshold := range slices.Sorted(maps.Keys(documented.levels)) {
		for column, text := range documented.words[threshold] {
			if text == "" {
				t.Errorf("docs/limits.md: %s: the column %q is empty", threshold, column)
			}
		}
	}
}

// columns are the profiles that the table has a column for.
var columns = append(profiles.Names(), "plan")

// builtinThresholds returns the levels by threshold text and profile.
func builtinThresholds(t *testing.T) map[string]map[string]string {
	t.Helper()
	levels := map[string]map[string]string{}
	for _, name := range columns {
		p, err := profiles.Load(name)
		if name == "plan" {
			p, err = profiles.ForPlan()
		}
		if err != nil {
			t.Fatal(err)
		}
		for _, threshold := range p.Thresholds {
			key := threshold.String() + " " + string(threshold.When)
			if levels[key] == nil {
				levels[key] = map[string]string{}
			}
			levels[key][name] = string(threshold.Level)
		}
	}
	return levels
}

// documentedThresholds is the table of thresholds: levels by threshold and profile, and the
// other columns by threshold and heading.
type documentedThresholds struct {
	levels, words map[string]map[string]string
}

// readThresholdTable parses the table whose first heading is "limit". A dash marks a threshold
// that a profile does not have.
func readThresholdTable(t *testing.T, path string) documentedThresholds {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	table := documentedThresholds{levels: map[string]map[string]string{}, words: map[string]map[string]string{}}
	var headings []string
	for line := range strings.Lines(string(text)) {
		cells := cellsOf(line)
		switch {
		case len(cells) > 0 && cells[0] == "limit":
			headings = cells
		case len(headings) == 0 || strings.HasPrefix(line, "|-"):
		case len(cells) == 0:
			return table
		case len(cells) != len(headings):
			t.Fatalf("%s: %d cells under %d headings: %s", path, len(cells), len(headings), line)
		default:
			table.add(headings, cells)
		}
	}
	return table
}

func (d documentedThresholds) add(headings, cells []string) {
	threshold := strings.Trim(cells[0], "`") + " " + strings.Trim(cells[1], "`–")
	d.levels[threshold], d.words[threshold] = map[string]string{}, map[string]string{}
	for i, heading := range headings[1:] {
		cell := cells[i+1]
		switch {
		case !slices.Contains(columns, heading):
			d.words[threshold][heading] = cell
		case cell != "–":
			d.levels[threshold][heading] = cell
		}
	}
}

// cellsOf splits a row of a Markdown table; it is empty for any other line.
func cellsOf(line string) []string {
	inner, isRow := strings.CutPrefix(strings.TrimSpace(line), "|")
	if !isRow {
		return nil
	}
	cells := strings.Split(strings.TrimSuffix(inner, "|"), "|")
	for i := range cells {
		cells[i] = strings.TrimSpace(cells[i])
	}
	return cells
}
