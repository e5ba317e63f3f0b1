package page

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

var sample = Page{
	Title: "Diagnosis", Status: "fail",
	Answer: Lines{
		{"FAILING", "the storage under nats-0 is too slow"},
		{"fix", "1. inspect the disk: `iostat -x 5 --with --so --many --flags --that --it --fits --on --no --line --at --all`"},
		{"", "2. wait"},
	},
	Parts: []Part{
		{
			Status: "fail", Title: "device (fail)", Text: "the device was saturated",
			Lines: Lines{{"evidence", "nats-0: 99% utilization"}},
		},
		{Title: "Empty table", Columns: []string{"a", "b"}},
		{Title: "Long names", Lines: Lines{{"restart after a clean stop", strings.Repeat("word ", 20)}}},
		{
			Title: "Servers", Footnote: "… and 1 more row",
			Columns: []string{"server", "#up", "#memory in use", "#unapplied messages", "#catching-up replicas", "response"},
			Rows: [][]string{
				{"nats-0", "9 s", "86.6 MiB", "1,200", "3", "a response that is long enough to be wrapped inside its column"},
			},
		},
		{Title: "Over time", Strip: Strip{
			Start: time.Date(2026, 12, 1, 6, 30, 0, 0, time.UTC), Step: time.Minute,
			Rows: []StripRow{{"no-quorum", []int64{1, 0, 8}}},
		}},
	},
}

func render(t *testing.T, format string, p Page) string {
	t.Helper()
	return renderWith(t, format, p, Options{})
}

func renderWith(t *testing.T, format string, p Page, o Options) string {
	t.Helper()
	var out strings.Builder
	if err := p.Write(&out, format, o); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// TestMain makes the text independent of the terminal and the locale of whoever runs the tests.
func TestMain(m *testing.M) {
	for name, value := range map[string]string{"COLUMNS": "80", "LC_ALL": "C.UTF-8"} {
		if err := os.Setenv(name, value); err != nil {
			panic(err)
		}
	}
	os.Exit(m.Run())
}

func TestText(t *testing.T) {
	const want = `device (fail): the device was saturated
  evidence  nats-0: 99% utilization

Long names
  restart after a clean stop: word word word word word word word word word word
      word word word word word word word word word word

Servers
server   up  memory in use  unapplied messages  catching-up replicas
────────────────────────────────────────────────────────────────────
nats-0  9 s       86.6 MiB               1,200                     3

server  response
──────────────────────────────────────────────────────────────────────
nats-0  a response that is long enough to be wrapped inside its column
… and 1 more row

Over time
  no-quorum  │▁ █│

FAILING  the storage under nats-0 is too slow
fix      1. inspect the disk:
         ` + "`iostat -x 5 --with --so --many --flags --that --it --fits --on --no --line --at --all`" + `
         2. wait
`
	if got := render(t, "text", sample); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// TestWidth checks that lines follow the terminal width and that commands are never wrapped.
func TestWidth(t *testing.T) {
	for columns, lines := range map[string]int{"60": 27, "80": 24, "120": 20, "200": 18} {
		t.Setenv("COLUMNS", columns)
		text := render(t, "text", sample)
		command := "`" + strings.Split(sample.Answer[1].Value, "`")[1] + "`"
		if n := strings.Count(text, "\n"); n != lines || !strings.Contains(text, command) {
			t.Errorf("%s columns: %d lines, want %d\n%s", columns, n, lines, text)
		}
	}
}

// TestColor checks that color changes neither text nor alignment.
func TestColor(t *testing.T) {
	p := Page{Status: "fail", Answer: Lines{{"FAIL", "high latency"}}, Parts: []Part{
		{Status: "warn", Title: "WARN device", Text: "busy"},
		{
			Title: "Thresholds", Columns: []string{"metric", "status", "#headroom"}, RowStatus: []string{"fail", "pass"},
			Rows: [][]string{{"storm", "fail", ""}, {"fsync", "pass", "2.00×"}},
		},
		capacityTable(),
	}}
	render := func(color bool) string {
		out := printer{tableWidth: defaultWidth, textWidth: defaultWidth, color: color}
		out.writePage(p)
		return out.String()
	}
	colored := render(true)
	if got := regexp.MustCompile("\x1b\\[[0-9;]*m").ReplaceAllString(colored, ""); got != render(false) {
		t.Errorf("with color\n%s\nwithout\n%s", got, render(false))
	}
	for _, want := range []string{
		colorize("fail", "FAIL") + " ", colorize("warn", "WARN") + " device", colorize("fail", "fail"),
		colorize("pass", "pass") + " ", colorize("fail", "✗") + " IOPS",
	} {
		if !strings.Contains(colored, want) {
			t.Errorf("output %q does not contain %q", colored, want)
		}
	}
}

func TestMarkdown(t *testing.T) {
	for _, want := range []string{
		"## FAILING: the storage", "\n- **fix** 1. inspect the disk: `iostat -x 5 ", "\n  - 2. wait\n",
		"\n### device (fail)\n\nthe device was saturated\n\n- **evidence** nats-0",
		"\n\n| server | up |", "\n| --- | --: |", "\n\n… and 1 more row\n", "```text\n  no-quorum  │▁ █│\n```",
	} {
		if got := render(t, "markdown", sample); !strings.Contains(got, want) {
			t.Errorf("output does not contain %q:\n%s", want, got)
		}
	}
}

// TestEscaping checks that untrusted text in any field cannot inject escape sequences, markup or
// mentions.
func TestEscaping(t *testing.T) {
	const untrusted = "\x1b[31mred\x07\u202e<b>@octocat|`<i>@octocat\x1b`"
	for _, format := range []string{"text", "markdown", "html"} {
		got := render(t, format, Page{Answer: Lines{{untrusted, untrusted}, {untrusted, untrusted}}, Parts: []Part{
			{
				Title: untrusted, Text: untrusted, Lines: Lines{{untrusted, untrusted}}, Footnote: untrusted,
				Columns: []string{untrusted, untrusted}, Rows: [][]string{{untrusted, untrusted}},
				Strip: Strip{Rows: []StripRow{{untrusted, []int64{1}}}},
			},
		}})
		if format == "markdown" { // code spans need no escaping
			got = regexp.MustCompile("(?s)```.*?```|`[^`\n]+`").ReplaceAllString(got, "")
		}
		rawControl := strings.ContainsAny(got, "\x1b\x07") || strings.Contains(got, "\u202e")
		rawMarkdown := format == "markdown" && (strings.Contains(got, "<b>") || strings.Contains(got, "@octocat"))
		rawHTML := format == "html" && (strings.Contains(got, "<b>@") || strings.Contains(got, "<i>@"))
		unescaped := rawControl || rawMarkdown || rawHTML
		if unescaped || !strings.Contains(got, "red") {
			t.Errorf("%s output is not escaped: %q", format, got)
		}
	}
}

func TestUnknownFormat(t *testing.T) {
	if err := sample.Write(&strings.Builder{}, "pdf", Options{}); err == nil {
		t.Error("Write(pdf) succeeded, want an error")
	}
}

// TestKeepTogether checks that text is wrapped more narrowly before a table is split.
func TestKeepTogether(t *testing.T) {
	t.Setenv("COLUMNS", "80")
	p := Page{Answer: Lines{{"COMPARED", "1 metric"}}, Parts: []Part{{
		KeepTogether: true, Columns: []string{"metric", "#change", "#base", "#new", "reason"},
		Rows: [][]string{
			{"fsync-sequential fdatasync p50", "-83%", "482 MiB/s", "82.5 MiB/s", "CPU contention (29%, 28%)"},
			{"drain", "+1%", "2 s", "2 s", "too few rounds (4, 3)"},
		},
	}}}
	got := render(t, "text", p)
	if !regexp.MustCompile(`(?m)^fsync-sequential .* CPU contention \(29%, 28%\)$`).MatchString(got) {
		t.Errorf("want the table in one piece:\n%s", got)
	}
}

func TestBackquotesOfNamesStayText(t *testing.T) {
	for text, want := range map[string]string{
		"stream a`b`c":                        "stream a\\`b\\`c",
		"label `touch x`":                     "label \\`touch x\\`",
		"a`b: run `storebench check`":         "a\\`b: run `storebench check`",
		"set `lag: 5s` or `--rate 5`":         "set `lag: 5s` or `--rate 5`",
		"run `storebench clean 'it'\\''s'`":   "run `storebench clean 'it'\\''s'`",
		"run `storebench clean '/a`<b>'` now": "run \\`storebench clean '/a\\`&lt;b&gt;'\\` now",
	} {
		if got := escapeMarkdown(text); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
	folded := Fold(Part{Title: "`ls <b>`", Code: "```\n`a`"})
	got := render(t, "markdown", Page{Answer: Lines{{"PASS", ""}}, Parts: folded})
	if strings.Contains(got, "<b>") || !strings.Contains(got, "\n``````text\n```\n`a`\n``````\n") {
		t.Errorf("the title or the code is not escaped:\n%s", got)
	}
}

// Wrapping can move any word, and in a table any part of a word, to the start of a line.
func TestNamesAreNoWorkflowCommands(t *testing.T) {
	t.Setenv("COLUMNS", "40")
	command := regexp.MustCompile(`(?m)^\s*::|##\[`)
	for length := range 50 {
		for _, gap := range []string{"", " "} {
			name := strings.Repeat("a", length) + gap + "::error::forged ##[error]forged"
			p := Page{Answer: Lines{{"PASS", name}}, Footer: []string{name}, Parts: []Part{
				{Title: name, Lines: Lines{{"", name}}, Columns: []string{"name", "#n"}, Rows: [][]string{{name, "1"}}, Code: name},
			}}
			for _, format := range []string{"text", "markdown"} {
				if got := render(t, format, p); command.MatchString(got) {
					t.Fatalf("%s has a workflow command:\n%s", format, got)
				}
			}
		}
	}
}

func TestVisibility(t *testing.T) {
	p := Page{Answer: Lines{{"PASS", "answer"}}, More: "more", Parts: []Part{
		{Text: "shown"}, {Text: "folded", Visibility: Folded},
		{Text: "charted", Visibility: FoldedOnPages}, {Text: "requested", Visibility: OnRequest},
	}}
	words := regexp.MustCompile("answer|more|shown|folded|charted|requested")
	for _, tt := range []struct {
		format  string
		options Options
		want    string
	}{
		{"text", Options{}, "shown charted answer more"},
		{"text", Options{Detail: Brief}, "answer"},
		{"text", Options{Detail: Full}, "folded shown charted answer"},
		{"text", Options{Histogram: true}, "requested shown charted answer more"},
		{"brief", Options{Detail: Full}, "answer"},
		{"markdown", Options{}, "answer shown folded charted"},
		{"markdown", Options{Histogram: true}, "answer shown folded charted requested"},
	} {
		got := strings.Join(words.FindAllString(renderWith(t, tt.format, p, tt.options), -1), " ")
		if got != tt.want {
			t.Errorf("%s with %+v has %q, want %q", tt.format, tt.options, got, tt.want)
		}
	}
}

func TestBrief(t *testing.T) {
	p := Page{Answer: Lines{{"FAIL", "slow"}, {"Cause", "disk"}}}
	for want, brief := range map[string]Lines{
		"FAIL   slow\nCause  disk\n": nil, "FAIL  slow\n": {}, "FAIL  slow\nFix   wait\n": {{"Fix", "wait"}},
	} {
		p.Brief = brief
		if got := renderWith(t, "text", p, Options{Detail: Brief}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestBriefSaysWhenItIsCut(t *testing.T) {
	var p Page
	for lines := 1; lines <= 2*maxBriefLines; lines++ {
		p.Answer.Add("Note", "text")
		got := renderWith(t, "text", p, Options{Detail: Brief})
		if strings.Count(got, "\n") != min(lines, maxBriefLines) || strings.Contains(got, "-q") != (lines > maxBriefLines) {
			t.Errorf("%d lines became:\n%s", lines, got)
		}
	}
}

func TestLocale(t *testing.T) {
	p := Page{Answer: Lines{{"PASS", "✓ ≥ 5 µs"}}}
	for locale, want := range map[string]string{
		"C": "PASS  + > 5 us\n", "POSIX": "PASS  + > 5 us\n", "de_DE.utf8": "PASS  ✓ ≥ 5 µs\n", "": "PASS  ✓ ≥ 5 µs\n",
	} {
		t.Setenv("LC_ALL", "")
		t.Setenv("LC_CTYPE", "")
		t.Setenv("LANG", locale)
		if got := render(t, "text", p); got != want {
			t.Errorf("LANG=%s: got %q, want %q", locale, got, want)
		}
	}
}

func TestTableStaysAlignedWithoutUnicode(t *testing.T) {
	t.Setenv("LC_ALL", "C")
	p := Page{Answer: Lines{{"OK", "fine"}}, Parts: []Part{
		{Columns: []string{"a", "#b"}, Rows: [][]string{{"x", "≥ 1"}, {"y", "100"}}},
	}}
	const want = "a    b\n------\nx  > 1\ny  100\n\nOK  fine\n"
	if got := render(t, "text", p); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
