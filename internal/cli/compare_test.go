package cli

import (
	"path/filepath"
	"testing"
)

func TestParseRegression(t *testing.T) {
	for text, want := range map[string]float64{"20%": .2, "0%": 0, "2.5%": .025, "150%": 1.5} {
		if got, err := parseRegression(text); err != nil || *got != want {
			t.Errorf("parseRegression(%q) = %v, %v, want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"20", "%", "-1%", "NaN%", "1e9%", "a%"} {
		if _, err := parseRegression(text); exitCode(err) != exitUsage {
			t.Errorf("%q: got %v, want a usage error", text, err)
		}
	}
}

func TestRankingExitCode(t *testing.T) {
	corpus := filepath.Join(repositoryRoot, "results", "testdata", "corpus")
	tests := []struct {
		a, b string
		want int
	}{
		{filepath.Join(corpus, "tmpfs"), "testdata/runs/fail", exitFail},
		{filepath.Join(corpus, "tmpfs"), "testdata/runs/incomplete", exitInconclusive},
		{"testdata/runs/pass", "testdata/runs/fail", exitPass},
	}
	for _, test := range tests {
		if _, err := executeRoot(t, "compare", "--by", "class", test.a+".json.zst", test.b+".json.zst"); exitCode(err) != test.want {
			t.Errorf("%s and %s: %v, want exit code %d", test.a, test.b, err, test.want)
		}
	}
}
