package defect

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// moments are what sets a defect off, in words.
var moments = map[string]string{
	"start": "Before a start", "stop": "Before a stop or an upgrade", "kill": "Before a kill or a power loss",
	"upgrade": "Before an upgrade", "change": "Before the change", "request": "Before the request", "run": "To avoid it",
}

var sureness = map[string]string{
	"seen": "seen on real servers", "read": "read in the source or in the repair", "told": "reported, and not tried",
}

// page is the table in Markdown.
func page() string {
	var text strings.Builder
	text.WriteString("\n")
	for _, when := range []string{"start", "stop", "upgrade", "kill", "change", "request", "run"} {
		var links []string
		for _, d := range All() {
			if d.When == when {
				links = append(links, fmt.Sprintf("[%s](#%s)", d.Name, strings.ToLower(strings.ReplaceAll(d.Name, ".", ""))))
			}
		}
		fmt.Fprintf(&text, "- **%s:** %s\n", moments[when], strings.Join(links, ", "))
	}
	text.WriteString("\n## Data is lost\n")
	for i, d := range All() {
		if i > 0 && d.Loses == "" && All()[i-1].Loses != "" {
			text.WriteString("\n## Streams stall, servers stop, memory grows\n")
		}
		text.WriteString(d.section())
	}
	return text.String() + "\n"
}

func (d Defect) section() string {
	var text strings.Builder
	item := func(name, format string, args ...any) { fmt.Fprintf(&text, "- **"+name+"** "+format+"\n", args...) }
	fmt.Fprintf(&text, "\n### %s\n\n%s.\n\n", d.Name, d.What)
	if d.Loses != "" {
		item("Lost:", "%s", d.Loses)
	}
	item("Versions:", "%s; %s", d.Affected, d.repaired())
	var lines []string
	for _, l := range d.Lines {
		text := fmt.Sprintf("`%s`", l.Text)
		if l.Ahead {
			text += " (it is to come)"
		}
		if l.Ask != "" {
			text += " (it is not this, if no: " + l.Ask + ")"
		}
		lines = append(lines, text)
	}
	if lines != nil {
		item("A log shows:", "%s", strings.Join(lines, ", or "))
	}
	for _, asked := range []struct {
		name  string
		facts []Fact
	}{{"It is to come, if yes:", d.Ahead}, {"It is not this, if no:", d.Facts}} {
		for _, f := range asked.facts {
			item(asked.name, "%s", questions()[f])
		}
	}
	if d.Ask != "" {
		item("It is not this, if no:", "%s", d.Ask)
	}
	item(moments[d.When]+":", "%s", d.Before)
	item("When it has happened:", "%s", d.Now)
	var sources []string
	for i, url := range d.URLs() {
		sources = append(sources, fmt.Sprintf("[%s](%s)", strings.TrimPrefix(d.Sources[i], "https://"), url))
	}
	item("Source:", "%s; %s", strings.Join(sources, ", "), sureness[d.Known])
	return text.String()
}

// TestPage holds docs/known-defects.md against the table.
func TestPage(t *testing.T) {
	const name, begin, end = "../../../docs/known-defects.md", "<!-- defects: begin -->\n", "<!-- defects: end -->\n"
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, found := strings.Cut(string(text), begin)
	old, after, closed := strings.Cut(rest, end)
	if !found || !closed {
		t.Fatal("the page has no place for the table")
	}
	if *update {
		if err := os.WriteFile(name, []byte(before+begin+page()+end+after), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if diff := cmp.Diff(page(), old); diff != "" {
		t.Errorf("go test ./internal/nats/defect -update writes it anew (-want +got):\n%s", diff)
	}
}

// repaired says which versions have it no more.
func (d Defect) repaired() string {
	if d.Mended == "" {
		return "no version mends it"
	}
	return "mended in " + d.Mended
}
