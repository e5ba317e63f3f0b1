package page

import (
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestDrawBar(t *testing.T) {
	for _, tt := range []struct {
		fill float64
		want string
	}{
		{0, ""}, {0.001, "█░░░"}, {0.5, "██░░"}, {1, "████"}, {2.5, "████"},
		{-1, ""}, {math.NaN(), ""}, {math.Inf(1), "████"},
	} {
		if got := drawBar(tt.fill, 4); got != tt.want {
			t.Errorf("%v: got %s, want %s", tt.fill, got, tt.want)
		}
	}
}

func capacityTable() Part {
	return Part{
		Title: "Capacity", Columns: []string{"name", "#used"}, Rows: [][]string{{"IOPS", "50%"}, {"space", "0%"}},
		Outcomes: []CheckResult{Failed, ""}, Bars: []float64{0.5, 0}, Remarks: []string{"", "ok"},
	}
}

func TestDrawnCells(t *testing.T) {
	for width, want := range map[int][][]string{
		80: {{"✗ IOPS", "50%", "█████░░░░░", ""}, {"  space", "0%", "", "ok"}},
		24: {{"✗ IOPS", "50%", "███░░", ""}, {"  space", "0%", "", "ok"}},
		23: {{"✗ IOPS", "50%", ""}, {"  space", "0%", "ok"}}, // the numbers matter more than the picture
	} {
		p := capacityTable()
		drawn := p.withDrawnCells(width)
		if diff := cmp.Diff(want, drawn.Rows); diff != "" || len(drawn.Columns) != len(want[0]) {
			t.Errorf("%d columns have the header %q and the rows (-want +got):\n%s", width, drawn.Columns, diff)
		}
		if diff := cmp.Diff(capacityTable(), p); diff != "" {
			t.Errorf("drawing changed the part (-before +after):\n%s", diff)
		}
	}
}

func TestTableWithHistograms(t *testing.T) {
	p := Page{Answer: Lines{{"PASS", "fast"}}, Parts: []Part{{
		Title: "Latency distributions", Columns: []string{"Latency", "#max"}, Rows: [][]string{{"fsync", "2"}, {"get", "-"}},
		Outcomes:   []CheckResult{Passed, Undecided},
		Histograms: []Histogram{histogramWith(map[int]int64{millisecond + 3: 5}), {}},
	}}}
	for format, want := range map[string]string{
		"text": "Latency  max  1ms\n✓ fsync    2     █\n? get      -\n\nPASS  fast\n",
		"markdown": "## PASS: fast\n\n### Latency distributions\n\n| Latency | max | `1ms` |\n| --- | --: | --- |\n" +
			"| ✓ fsync | 2 | `" + strings.ReplaceAll("   █        ", " ", "\u00a0") + "` |\n" +
			"| ? get | - |              |\n",
	} {
		if diff := cmp.Diff(want, render(t, format, p)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", format, diff)
		}
	}
}

// A table is too wide for its pictures if a name is long. The last column is then text like any other.
func TestMarkdownTableWithoutRoomForHistograms(t *testing.T) {
	long := strings.Repeat("a", markdownWidth)
	p := Page{Answer: Lines{{"PASS", "fast"}}, Parts: []Part{{
		Columns: []string{"name", "volume"}, Rows: [][]string{{long, "`<b>|"}}, Histograms: []Histogram{{Counts: []int64{1}}},
	}}}
	if got := render(t, "markdown", p); strings.Contains(got, "<b>") {
		t.Errorf("a name is not escaped:\n%s", got)
	}
}
