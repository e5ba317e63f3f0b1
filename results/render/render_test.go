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
)

var update = flag.Bool("update", false, "update the golden files")

// extensions maps each format to the extension of its golden files.
var extensions = map[string]string{
	"text": ".txt", "brief": ".brief.txt", "summary": ".summary.json", "markdown": ".md", "junit": ".xml",
	"json": ".json", "html": ".html", "github": ".github", "log": ".log",
}

// goldenFiles are the outputs that are compared byte for byte: the text of every fixture, and of
// the other formats only those that differ in structure. TestFormats checks the rest.
var goldenFiles = []string{
	"fail.brief.txt",
	"bench.full.txt", "fail.full.txt", "plan.full.txt", "cluster.full.txt", "soak.full.txt",
	"regression.github", "fail.github", "malformed.github",
	"bench.html", "fail.html", "ranking.html",
	"malformed.json", "regression.json",
	"fail.log",
	"fail.md", "malformed.md", "plan.md", "regression.md",
	"bench.summary.json", "fail.summary.json", "pass.summary.json", "plan.summary.json",
	"bench-interrupted.txt", "bench.txt", "empty.txt", "fail.txt",
	"inconclusive.txt", "malformed.txt", "partial.txt", "pass.txt", "plan.txt", "cluster.txt", "soak.txt", "hung.txt", "workload.txt",
	"baseline.txt", "ranking.txt", "regression.txt", "warn.txt",
	"fail.xml", "inconclusive.xml", "malformed.xml", "pass.xml",
}

// compareGolden compares got with the named golden file, if goldenFiles lists it.
func compareGolden(t *testing.T, name string, got []byte) {
	t.Helper()
	if !slices.Contains(goldenFiles, name) {
		return
	}
	golden := filepath.Join("testdata", name)
	if *update {
		if err := os.WriteFile(golden, got, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatalf("%v; run go test ./results/render -update", err)
	}
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Errorf("%s (-want +got):\n%s\nrun go test ./results/render -update to accept the change", golden, diff)
	}
}

// encodedRun matches the result file that the log format embeds.
var encodedRun = regexp.MustCompile(`(?m)(^-----BEGIN .*$\n)(?:[A-Za-z0-9+/=]+\n)+(^-----END )`)

const libraryStart = "<script>\n/*\nThe MIT License"

// elideBlobs removes the embedded result file of a log and the uPlot library of an HTML page.
func elideBlobs(data []byte) []byte {
	if before, rest, ok := bytes.Cut(data, []byte(libraryStart)); ok {
		return slices.Concat(before, []byte(libraryStart+"…\n"), rest[bytes.Index(rest, []byte("</script>")):])
	}
	if bytes.Contains(data, []byte("-----BEGIN ")) {
		return encodedRun.ReplaceAll(data, []byte("${1}…\n${2}"))
	}
	return data
}

func renderRun(t *testing.T, name string, run *results.Run) []byte {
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

// TestFormats renders every fixture in every format. The output must be valid, repeatable text that
// matches its golden file, and the run must be unchanged.
func TestFormats(t *testing.T) {
	for _, fixture := range fixtures {
		t.Run(fixture.name, func(t *testing.T) {
			t.Parallel()
			run := fixture.make(t)
			first, second := NewReport(run), NewReport(run)
			if first.Verdict.Status != fixture.want {
				t.Errorf("verdict %s, want %s", first.Verdict.Status, fixture.want)
			}
			for _, name := range Names() {
				got := renderReport(t, name, first)
				if len(got) == 0 || !utf8.Valid(got) || !bytes.HasSuffix(got, []byte("\n")) {
					t.Errorf("%s: got %d bytes, want valid UTF-8 that ends with a newline", name, len(got))
				}
				text := elideBlobs(got)
				compareGolden(t, fixture.name+extensions[name], text)
				for _, bad := range []string{"NaN", "Inf", "%!", "<nil>", "\x1b"} {
					if at := bytes.Index(text, []byte(bad)); at >= 0 {
						t.Errorf("%s output contains %q: …%s…", name, bad, text[max(0, at-40):at+len(bad)])
					}
				}
				if !bytes.Equal(got, renderReport(t, name, second)) {
					t.Errorf("%s: output is not deterministic", name)
				}
			}
			checkWidth(t, renderToText(t, first))
			if run.Kind() == results.Check {
				checkSummary(t, first)
			}
			first.Detail = Full
			compareGolden(t, fixture.name+".full.txt", renderReport(t, "text", first))
			if diff := cmp.Diff(fixture.make(t), run); diff != "" {
				t.Errorf("rendering changed the run (-before +after):\n%s", diff)
			}
		})
	}
}

// checkWidth asserts that text fits 80 columns and has no trailing spaces.
func checkWidth(t *testing.T, text string) {
	t.Helper()
	for line := range strings.SplitSeq(text, "\n") {
		if n := utf8.RuneCountInString(line); n > 80 && !strings.HasPrefix(line, "        #") { // a comment for nats.conf
			t.Errorf("line has %d columns, want at most 80: %s", n, line)
		}
		if strings.TrimRight(line, " \t") != line {
			t.Errorf("trailing space: %q", line)
		}
	}
}

// TestNoMeasurements renders runs that ended before anything was measured.
func TestNoMeasurements(t *testing.T) {
	for _, fixture := range fixtures {
		run := fixture.make(t)
		for i := range run.Steps {
			run.Steps[i].Measurements = nil
		}
		for _, name := range []string{"text", "markdown", "html"} {
			if got := renderRun(t, name, run); len(got) == 0 {
				t.Errorf("%s output for %s is empty", name, fixture.name)
			}
		}
	}
}

type failingWriter struct{}

var errWrite = errors.New("broken pipe")

func (failingWriter) Write([]byte) (int, error) { return 0, errWrite }

// TestWriteError checks that every format returns its writer's error.
func TestWriteError(t *testing.T) {
	for _, name := range Names() {
		format, err := Find(name)
		if err != nil {
			t.Fatal(err)
		}
		if err := format.Render(failingWriter{}, NewReport(passRun(t))); !errors.Is(err, errWrite) {
			t.Errorf("%s: error = %v, want %v", name, err, errWrite)
		}
	}
}

// TestDescribeVerdictFail checks that the volume is not blamed if only server memory fails.
func TestDescribeVerdictFail(t *testing.T) {
	memory, fsync := results.Finding{Status: results.Fail, IsMemory: true}, results.Finding{Status: results.Fail}
	for want, findings := range map[string][]results.Finding{
		"A server uses more memory than the threshold allows.": {memory, {Status: results.Warn}, memory},
		"This volume cannot sustain the workload.":             {memory, fsync},
	} {
		r := Report{Document: results.Document{Run: passRun(t), Verdict: results.Verdict{Status: results.Fail, Findings: findings}}}
		if got := describeVerdict(r); got != want {
			t.Errorf("describeVerdict() = %q, want %q", got, want)
		}
	}
}

func TestFindUnknown(t *testing.T) {
	_, err := Find("pdf")
	if err == nil || !strings.Contains(err.Error(), `unknown output format "pdf"`) || !strings.Contains(err.Error(), "json, ") {
		t.Errorf("Find(pdf) error = %v, want one that lists the formats", err)
	}
}
