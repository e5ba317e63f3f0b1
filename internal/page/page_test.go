package page

import (
	"regexp"
	"strings"
	"testing"
	"time"
)

// sample has all that a page can hold.
var sample = Page{
	Command: "doctor", Status: "fail",
	Lines: Lines{
		{"FAILING", "the storage under nats-0 is too slow"},
		{"now", "1. look at the disk: `iostat -x 5 --with --so --many --flags --that --it --fits --on --no --line --at --all`"},
		{"", "2. wait"},
	},
	Parts: []Part{
		{Status: "fail", Title: "device (fail)", Text: "its device was busy", Lines: Lines{{"for", "nats-0: 99 % busy"}}},
		{Title: "Left out", Columns: []string{"a", "b"}},
		{Title: "Names that are long", Lines: Lines{{"restart after a clean stop", strings.Repeat("word ", 20)}}},
		{
			Title: "Servers", Columns: []string{"server", "#up", "#memory in use", "#messages that wait", "#groups that catch up", "what it says"}, Rest: "… and 1 more row",
			Rows: [][]string{{"nats-0", "9 s", "86.6 MiB", "1,200", "3", "one answer that is long enough to be folded within its column"}},
		},
		{Title: "Over time", Strip: Strip{Start: time.Date(2026, 12, 1, 6, 30, 0, 0, time.UTC), Step: time.Minute, Rows: []StripRow{{"no-quorum", []int64{1, 0, 8}}}}},
	},
}

func written(t *testing.T, format string, p Page) string {
	t.Helper()
	var out strings.Builder
	if err := Write(&out, format, document{p}); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

type document struct{ Is Page }

func (d document) Page() Page { return d.Is }

func TestText(t *testing.T) {
	const want = `FAILING   the storage under nats-0 is too slow
now       1. look at the disk:
          ` + "`iostat -x 5 --with --so --many --flags --that --it --fits --on --no --line --at --all`" + `
          2. wait

device (fail): its device was busy
  for       nats-0: 99 % busy

Names that are long
  restart after a clean stop: word word word word word word word word word word
      word word word word word word word word word word

Servers
server   up  memory in use  messages that wait  groups that catch up
────────────────────────────────────────────────────────────────────
nats-0  9 s       86.6 MiB               1,200                     3

server  what it says
─────────────────────────────────────────────────────────────────────
nats-0  one answer that is long enough to be folded within its column
… and 1 more row

Over time
  no-quorum  │▁ █│
`
	if got := written(t, "text", sample); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// TestWidth: a terminal that is wider or narrower has longer or shorter lines, and no command is ever cut.
func TestWidth(t *testing.T) {
	for columns, lines := range map[string]int{"60": 26, "80": 24, "120": 20, "200": 18} {
		t.Setenv("COLUMNS", columns)
		text := written(t, "text", sample)
		if n := strings.Count(text, "\n"); n != lines || !strings.Contains(text, "`"+strings.Split(sample.Lines[1].Value, "`")[1]+"`") {
			t.Errorf("%s columns: %d lines, want %d\n%s", columns, n, lines, text)
		}
	}
}

// TestColour: colour changes no word and no column, and every status has one.
func TestColour(t *testing.T) {
	p := Page{Status: "fail", Lines: Lines{{"FAIL", "it is slow"}}, Parts: []Part{
		{Status: "warn", Title: "WARN device", Text: "busy"},
		{Title: "Limits", Columns: []string{"what", "status", "#headroom"}, Marks: []string{"fail", "pass"}, Rows: [][]string{{"storm", "fail", ""}, {"flush", "pass", "2.00×"}}},
	}}
	written := func(colour bool) string {
		out := printer{width: usualWidth, text: usualWidth, colour: colour}
		out.page(p)
		return out.String()
	}
	coloured := written(true)
	if got := regexp.MustCompile("\x1b\\[[0-9;]*m").ReplaceAllString(coloured, ""); got != written(false) {
		t.Errorf("with colour\n%s\nwithout\n%s", got, written(false))
	}
	for _, want := range []string{paint("fail", "FAIL") + " ", paint("warn", "WARN") + " device", paint("fail", "fail"), paint("pass", "pass") + " "} {
		if !strings.Contains(coloured, want) {
			t.Errorf("%q is not in %q", want, coloured)
		}
	}
}

func TestMarkdown(t *testing.T) {
	for _, want := range []string{
		"## FAILING: the storage", "\n- **now** 1. look at the disk: `iostat -x 5 ", "\n- 2. wait\n", "\n### device (fail)\n\nits device was busy\n\n- **for** nats-0",
		"\n\n| server | up |", "\n| --- | --: |", "\n\n… and 1 more row\n", "```text\n  no-quorum  │▁ █│\n```",
	} {
		if got := written(t, "markdown", sample); !strings.Contains(got, want) {
			t.Errorf("%q is not in\n%s", want, got)
		}
	}
}

func TestHTML(t *testing.T) {
	got := written(t, "html", sample)
	for _, want := range []string{
		"<title>storebench doctor: FAILING</title>", "<h1>FAILING</h1>", "<code>iostat -x 5 ", `<section class="finding fail">`, "<dt>for</dt>", `<th scope="row">nats-0</th>`, "<title>8 lines from 06:32:00</title>",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is not in\n%s", want, got)
		}
	}
	if strings.Contains(got, "Left out") {
		t.Error("a part without content is shown")
	}
}

// TestHarmless: what somebody else wrote steers no terminal, is no Markdown and no HTML, and calls no person,
// wherever it stands.
func TestHarmless(t *testing.T) {
	const evil = "\x1b[31mred\x07\u202e<b>@octocat|`<i>@octocat\x1b`"
	for _, format := range []string{"text", "markdown", "html", "json"} {
		got := written(t, format, Page{Lines: Lines{{evil, evil}, {evil, evil}}, Parts: []Part{
			{Title: evil, Text: evil, Lines: Lines{{evil, evil}}, Columns: []string{evil, evil}, Rows: [][]string{{evil, evil}}, Rest: evil, Strip: Strip{Rows: []StripRow{{evil, []int64{1}}}}},
		}})
		if format == "markdown" { // within code nothing has a meaning
			got = regexp.MustCompile("(?s)```.*?```|`[^`\n]+`").ReplaceAllString(got, "")
		}
		if !strings.Contains(got, "red") || strings.ContainsAny(got, "\x1b\x07") || format != "json" && strings.Contains(got, "\u202e") ||
			format == "markdown" && (strings.Contains(got, "<b>") || strings.Contains(got, "@octocat")) || format == "html" && (strings.Contains(got, "<b>") || strings.Contains(got, "<i>")) {
			t.Errorf("%s: %q", format, got)
		}
	}
	if err := Write(&strings.Builder{}, "junit", document{sample}); err == nil {
		t.Error("junit is taken")
	}
}

// TestTableStaysWhole: words are folded more narrowly before a row is torn in two.
func TestTableStaysWhole(t *testing.T) {
	t.Setenv("COLUMNS", "80")
	p := Page{Lines: Lines{{"COMPARED", "1 figure"}}, Parts: []Part{{Whole: true, Columns: []string{"figure", "#change", "#base", "#new", "because"}, Rows: [][]string{
		{"fsync-sequential fdatasync p50", "-83 %", "482 MiB/s", "82.5 MiB/s", "short of CPU (29 %, 28 %)"},
		{"drain", "+1 %", "2 s", "2 s", "too few rounds (4, 3)"},
	}}}}
	var out strings.Builder
	if err := p.Text(&out); err != nil || !regexp.MustCompile(`(?m)^fsync-sequential .* short of CPU \(29 %, 28 %\)$`).MatchString(out.String()) {
		t.Errorf("%v\n%s", err, &out)
	}
}
