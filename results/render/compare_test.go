package render

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"storebench/internal/page"
	"storebench/results"
	"storebench/results/compare"
	"storebench/results/measure"
)

// comparisons are pairs of sides that between them have all that a comparison
// can tell.
var comparisons = []struct {
	name   string
	want   results.Status
	make   func(t testing.TB) (base, changed []*results.Run)
	gate   bool
	phrase string // a part of the text
}{
	{"compare-same", results.Pass, func(t testing.TB) (_, _ []*results.Run) {
		return five(t, "a", 1), five(t, "b", 1)
	}, true, "0 regressions (worse by over 20 %)"},
	{"compare-slower", results.Fail, func(t testing.TB) (_, _ []*results.Run) {
		return five(t, "a", 1), five(t, "b", 2)
	}, true, "REGRESSION"},
	{"compare-ungated", results.Pass, func(t testing.TB) (_, _ []*results.Run) {
		return five(t, "a", 2), five(t, "b", 1)
	}, false, "better"},
	{"compare-few", results.Fail, func(t testing.TB) (_, _ []*results.Run) {
		other := sick(t)
		other.ID, other.Volume.FileSystem, other.Host.Kernel = "20260401T120000Z-beef", "xfs\x1b[31m", "6.13.0"
		other.Steps[0].Parameters["size"] = "4096B"
		return []*results.Run{healthy(t)}, []*results.Run{other}
	}, true, "operations far apart"},
}

// five is a side of two runs with rounds that lie apart, some times slower than
// the healthy one.
func five(t testing.TB, id string, times int) []*results.Run {
	var runs []*results.Run
	for n, rounds := range []int{3, 2} {
		run := healthy(t)
		run.ID += "-" + id + string(rune('1'+n))
		for _, step := range run.Steps {
			for i := range step.Measurements {
				m := &step.Measurements[i]
				m.Rounds = slower(m.Rounds[:rounds], times, n)
			}
		}
		runs = append(runs, run)
	}
	return runs
}

// slower are the rounds of the run of that number with figures that are some times as slow.
func slower(rounds []measure.Round, times, number int) []measure.Round {
	rounds = slices.Clone(rounds)
	for k := range rounds {
		took := time.Duration(times) * (400 + time.Duration(10*k+5*number)) * time.Microsecond
		if rounds[k].Value != nil {
			rounds[k].Value = new(float64(100+k+5*number) / float64(times))
		} else {
			rounds[k] = round(k, took, 2*took, 1000)
		}
	}
	return rounds
}

func compared(t *testing.T, i int) Comparison {
	t.Helper()
	base, changed := comparisons[i].make(t)
	var threshold *float64
	if comparisons[i].gate {
		threshold = new(.2)
	}
	c, err := compare.Runs(results.Tool{Name: "storebench", Version: "1.2.3", NATSServer: "2.15.2"}, base, changed, threshold)
	if err != nil {
		t.Fatal(err)
	}
	return Comparison{Comparison: c}
}

// TestComparisonGolden compares every comparison in every format that tells one
// with the file that a person has looked at.
func TestComparisonGolden(t *testing.T) {
	for i, fixture := range comparisons {
		for _, name := range ComparisonNames() {
			t.Run(fixture.name+"/"+name, func(t *testing.T) {
				c := compared(t, i)
				if got := c.Status(); got != fixture.want {
					t.Errorf("status %s, want %s", got, fixture.want)
				}
				format, err := Find(name)
				if err != nil {
					t.Fatal(err)
				}
				var out bytes.Buffer
				if err := format.Compare(&out, c); err != nil {
					t.Fatal(err)
				}
				got := readable(out.Bytes())
				for _, bad := range []string{"NaN", "Inf", "%!", "<nil>", "\x1b"} {
					if bytes.Contains(got, []byte(bad)) {
						t.Errorf("%q is in it", bad)
					}
				}
				if name == "text" && !strings.Contains(string(got), fixture.phrase) {
					t.Errorf("%q is not in it", fixture.phrase)
				}
				compareGolden(t, fixture.name+extension(format), got)
			})
		}
	}
}

// TestComparisonWidth keeps the text's lines of a usual length.
func TestComparisonWidth(t *testing.T) {
	for i, fixture := range comparisons {
		var out bytes.Buffer
		if err := compareText(&out, compared(t, i)); err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(out.String()) {
			if n := utf8.RuneCountInString(strings.TrimSuffix(line, "\n")); n > 80 {
				t.Errorf("%s: %d columns: %s", fixture.name, n, line)
			}
		}
	}
}

// TestComparisonIsNoRun shows that a comparison is not taken for a run.
func TestComparisonIsNoRun(t *testing.T) {
	var out bytes.Buffer
	if err := compareJSON(&out, compared(t, 0)); err != nil {
		t.Fatal(err)
	}
	if !json.Valid(out.Bytes()) {
		t.Error("it is no JSON")
	}
	if _, err := results.Read("comparison.json", &out); !errors.Is(err, results.ErrDocument) {
		t.Errorf("it reads as a run: %v", err)
	}
}

// TestComparisonStatus shows that a regression has the colour of a failure.
func TestComparisonStatus(t *testing.T) {
	p := comparePage(compared(t, 1), false)
	i := slices.IndexFunc(p.Parts, func(part page.Part) bool { return part.Title == "REGRESSION" })
	if p.Status != "fail" || i < 0 || p.Parts[i].Status != "fail" {
		t.Errorf("it is no failure: %+v", p)
	}
}
