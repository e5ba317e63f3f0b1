package render

import (
	"bytes"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"storebench/results"
	"storebench/results/measure"
)

var update = flag.Bool("update", false, "write the golden files anew")

// TestGolden compares every format of every fixture with the file that a person
// has looked at. Of the run documents one is enough: the others repeat their fixture,
// and the schema and TestJSONReadsBack hold them.
func TestGolden(t *testing.T) {
	for _, fixture := range fixtures {
		for _, name := range Names() {
			format, err := Find(name)
			if err != nil {
				t.Fatal(err)
			}
			if file := fixture.name + extension(format); slices.Contains(goldenFiles, file) {
				t.Run(file, func(t *testing.T) {
					got := rendered(t, name, fixture.make(t))
					compareGolden(t, file, readable(got))
				})
			}
		}
	}
}

// goldenFiles are the outputs that are compared byte for byte: the text of every fixture, and of
// the other formats only those that differ in structure. TestConformance checks the rest.
var goldenFiles = []string{
	"bench.bench", "odd.bench", "pass.bench",
	"fail.brief.txt",
	"bench.full.txt", "fail.full.txt", "plan.full.txt", "servers.full.txt", "soak.full.txt",
	"regression.github", "fail.github", "odd.github",
	"bench.html", "fail.html", "ranking.html",
	"odd.json", "regression.json",
	"fail.log",
	"fail.md", "odd.md", "plan.md", "regression.md",
	"bench.prom", "fail.prom", "odd.prom", "plan.prom",
	"bench.summary.json", "fail.summary.json", "pass.summary.json", "plan.summary.json",
	"bench-open.txt", "bench.txt", "empty.txt", "fail.txt",
	"inconclusive.txt", "odd.txt", "partial.txt", "pass.txt", "plan.txt", "servers.txt", "soak.txt", "stalled.txt",
	"baseline.txt", "interference.txt", "ranking.txt", "regression.txt", "warn.txt",
	"fail.xml", "inconclusive.xml", "odd.xml", "pass.xml",
}

// compareGolden compares got with the named golden file, if goldenFiles lists it.
func compareGolden(t *testing.T, name string, got []byte) {
	t.Helper()
	if !slices.Contains(goldenFiles, name) {
		return
	}
	golden := filepath.Join("testdata", name)
	if *update {
		write(t, golden, got)
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatalf("%v; go test ./results/render -update writes it", err)
	}
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Errorf("%s (-want +got):\n%s\ngo test ./results/render -update takes it over", golden, diff)
	}
}

// packed are the lines of a run document in a log.
var packed = regexp.MustCompile(`(?m)(^-----BEGIN .*$\n)(?:[A-Za-z0-9+/=]+\n)+(^-----END )`)

// library is uPlot in a page.
var library = regexp.MustCompile(`(?s)(<script>\n/\*\nThe MIT License).*?(</script>)`)

// readable leaves out what no person looks at and what is not ours.
func readable(data []byte) []byte {
	return library.ReplaceAll(packed.ReplaceAll(data, []byte("${1}…\n${2}")), []byte("${1}…\n${2}"))
}

// extension is that of a format's golden files.
func extension(f Format) string {
	known := map[string]string{"text": "txt", "brief": "brief.txt", "summary": "summary.json", "markdown": "md", "junit": "xml", "benchfmt": "bench", "prometheus": "prom"}
	if ext, is := known[f.Name]; is {
		return "." + ext
	}
	return "." + f.Name
}

func rendered(t *testing.T, name string, run *results.Run) []byte {
	t.Helper()
	return renderReport(t, name, NewReport(run))
}

func renderReport(t *testing.T, name string, r Report) []byte {
	t.Helper()
	format, err := Find(name)
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if err := format.Render(&out, r); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func write(t *testing.T, path string, data []byte) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, data, 0o644); err != nil {
		t.Fatal(err)
	}
}

// TestConformance checks that every format writes valid, repeatable text and leaves the run unchanged.
func TestConformance(t *testing.T) {
	for _, fixture := range fixtures {
		t.Run(fixture.name, func(t *testing.T) {
			t.Parallel()
			run := fixture.make(t)
			first, second := NewReport(run), NewReport(run)
			for _, name := range Names() {
				got := renderReport(t, name, first)
				if len(got) == 0 || !utf8.Valid(got) || !bytes.HasSuffix(got, []byte("\n")) {
					t.Errorf("%s: %d bytes that are not text with a final newline", name, len(got))
				}
				text := readable(got)
				for _, bad := range []string{"NaN", "Inf", "%!", "<nil>", "\x1b"} {
					if at := bytes.Index(text, []byte(bad)); at >= 0 {
						t.Errorf("%s: %q: …%s…", name, bad, text[max(0, at-40):at+len(bad)])
					}
				}
				if !bytes.Equal(got, renderReport(t, name, second)) {
					t.Errorf("%s: the output differs the second time", name)
				}
			}
			if diff := cmp.Diff(fixture.make(t), run); diff != "" {
				t.Errorf("rendering changed the run (-before +after):\n%s", diff)
			}
		})
	}
}

// TestCutShort: a run that ended before anything was measured is told in every format.
func TestCutShort(t *testing.T) {
	for _, fixture := range fixtures {
		run := fixture.make(t)
		for i := range run.Steps {
			run.Steps[i].Measurements = nil
		}
		for _, name := range []string{"text", "markdown", "html"} {
			if got := rendered(t, name, run); len(got) == 0 {
				t.Errorf("%s says nothing of %s", name, fixture.name)
			}
		}
	}
}

// TestFixtures makes sure that the fixtures are what they are named after.
func TestFixtures(t *testing.T) {
	for _, fixture := range fixtures {
		if got := NewReport(fixture.make(t)).Verdict; got.Status != fixture.want {
			t.Errorf("%s is judged as %s", fixture.name, got.Status)
		}
	}
}

// TestTextWidth keeps lines within a terminal of 80 columns and without blanks at their end.
func TestTextWidth(t *testing.T) {
	for _, fixture := range fixtures {
		t.Run(fixture.name, func(t *testing.T) {
			run := fixture.make(t)
			got := rendered(t, "text", run)
			lines := strings.Split(strings.TrimSuffix(string(got), "\n"), "\n")
			for i, line := range lines {
				if n := utf8.RuneCountInString(line); n > 80 && !strings.HasPrefix(line, "        #") { // a comment for nats.conf
					t.Errorf("line %d has %d columns: %s", i+1, n, line)
				}
				if strings.TrimRight(line, " \t") != line {
					t.Errorf("line %d ends with a blank: %q", i+1, line)
				}
			}
		})
	}
}

type brokenWriter struct{}

var errBroken = errors.New("nobody reads")

func (brokenWriter) Write([]byte) (int, error) { return 0, errBroken }

// TestWriteError shows that no format swallows an error of its writer.
func TestWriteError(t *testing.T) {
	for _, name := range Names() {
		format, err := Find(name)
		if err != nil {
			t.Fatal(err)
		}
		if err := format.Render(brokenWriter{}, NewReport(healthy(t))); !errors.Is(err, errBroken) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestJSONReadsBack shows that the json format is the run document.
func TestJSONReadsBack(t *testing.T) {
	for _, fixture := range fixtures {
		if fixture.name == "empty" {
			continue // without a schema it is no document
		}
		want := fixture.make(t)
		data := rendered(t, "json", want)
		got, err := results.Read("run.json", bytes.NewReader(data))
		if err != nil {
			t.Errorf("%s: %v", fixture.name, err)
		} else if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", fixture.name, diff)
		}
	}
}

// TestFailSentence: where nothing fails but the memory of servers, the volume is not said to
// be at fault.
func TestFailSentence(t *testing.T) {
	memory, flush := results.Finding{Status: results.Fail, OfMemory: true}, results.Finding{Status: results.Fail}
	for want, findings := range map[string][]results.Finding{
		"A server uses more memory than the threshold allows.": {memory, {Status: results.Warn}, memory},
		"This volume cannot sustain the workload.":             {memory, flush},
	} {
		r := Report{Document: results.Document{Run: healthy(t), Verdict: results.Verdict{Status: results.Fail, Findings: findings}}}
		if got := sentence(r); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestFindUnknown(t *testing.T) {
	_, err := Find("pdf")
	if err == nil || !strings.Contains(err.Error(), `unknown output format "pdf"`) || !strings.Contains(err.Error(), "json, ") {
		t.Errorf("error %v", err)
	}
}

func TestFigure(t *testing.T) {
	x := .0123456
	if got := figure(&x, measure.Seconds); got != "12.3 ms" {
		t.Errorf("%g s is written %q", x, got)
	}
	if got := figure(nil, measure.Seconds); got != missing {
		t.Errorf("what is not known is written %q", got)
	}
}
