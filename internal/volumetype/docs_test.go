package volumetype

import (
	"cmp"
	"flag"
	"fmt"
	"math"
	"os"
	"strings"
	"testing"
	"time"

	"storebench/results/measure"
)

var update = flag.Bool("update", false, "update the table in docs/storage.md")

// TestDocumentedTypes checks that the table in docs/storage.md matches types.yaml.
func TestDocumentedTypes(t *testing.T) {
	const page, begin, end = "../../docs/storage.md", "<!-- volumes: begin -->\n", "<!-- volumes: end -->"
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, found := strings.Cut(string(text), begin)
	shown, after, closed := strings.Cut(rest, end)
	if !found || !closed {
		t.Fatalf("%s has no table of volumes", page)
	}
	want := markdown(All())
	if *update {
		if err := os.WriteFile(page, []byte(before+begin+want+end+after), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if shown != want {
		t.Errorf("%s is out of date; run go test ./internal/volumetype -update", page)
	}
}

// markdown returns the documentation's table of limits at three sizes.
func markdown(all []Type) string {
	sizes := []measure.Size{16 << 30, 128 << 30, 1 << 40}
	out := "| type |"
	for _, size := range sizes {
		out += " " + formatBytes(float64(size)) + " |"
	}
	out += " published |\n|---|" + strings.Repeat("---|", len(sizes)) + "---|\n"
	for _, typ := range all {
		out += fmt.Sprintf("| `%s`: %s |", typ.Name, strings.TrimSpace(typ.Title+". "+typ.Note))
		for _, size := range sizes {
			cell := "not offered"
			if l, err := typ.At(int64(size)); err == nil {
				cell = l.markdown()
			}
			out += " " + cell + " |"
		}
		var sources []string
		for _, s := range typ.Sources {
			sources = append(sources, fmt.Sprintf("[%s](%s)", s.Dated, s.URL))
		}
		out += " " + strings.Join(sources, ", ") + " |\n"
	}
	return out
}

func (l Limits) markdown() string {
	iops := fmt.Sprintf("%.6g IOPS", l.Writes.Sustained)
	if l.Reads != l.Writes {
		iops = fmt.Sprintf("%.4g reads, %.4g writes", l.Reads.Sustained, l.Writes.Sustained)
	}
	text := iops + ", " + formatBytes(l.Bytes.Sustained) + "/s"
	if l.Writes.Credit > 0 {
		text += fmt.Sprintf(" (%.6g IOPS, %s/s for %.0f min)", l.Writes.Burst, formatBytes(cmp.Or(l.Bytes.Burst, l.Bytes.Sustained)), l.Writes.BurstDuration().Round(time.Minute).Minutes())
	}
	if l.Name != "" {
		text = l.Name + ": " + text
	}
	return text
}

// formatBytes uses the vendor's unit if the result is short.
func formatBytes(bytes float64) string {
	size := measure.Size(math.Round(bytes))
	exact := size.String()
	if len(exact) > len("1000MiB") {
		return size.Human()
	}
	number := strings.TrimRight(exact, "KMGTiB")
	return number + " " + exact[len(number):]
}
