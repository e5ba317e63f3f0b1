package evaluate_test

import (
	"bytes"
	"flag"
	"fmt"
	"iter"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/google/go-cmp/cmp"

	"storebench/results"
	"storebench/results/corpus"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

var updateCorpus = flag.Bool("update", false, "rewrite the table of the corpus")

const corpusDir = "../testdata/corpus"

// decoded caches the runs of the corpus by file name: decoding takes longer than evaluating.
var decoded sync.Map

// corpusRun returns a copy of a recorded run. The caller may change its fields and its rounds,
// but nothing else that they refer to, such as distributions.
func corpusRun(t *testing.T, e corpus.Entry) *results.Run {
	t.Helper()
	load, _ := decoded.LoadOrStore(e.File, sync.OnceValues(func() (*results.Run, error) { return e.Run(corpusDir) }))
	original, err := load.(func() (*results.Run, error))()
	if err != nil {
		t.Fatal(err)
	}
	run := *original
	run.Steps = slices.Clone(run.Steps)
	for i := range run.Steps {
		measurements := slices.Clone(run.Steps[i].Measurements)
		for j := range measurements {
			measurements[j].Rounds = slices.Clone(measurements[j].Rounds)
		}
		run.Steps[i].Measurements = measurements
	}
	return &run
}

// corpusRuns are the runs of the corpus.
func corpusRuns(t *testing.T) iter.Seq2[corpus.Entry, *results.Run] {
	entries, err := corpus.Read(corpusDir)
	if err != nil {
		t.Fatal(err)
	}
	if len(entries) == 0 {
		t.Fatal("the corpus is empty")
	}
	return func(yield func(corpus.Entry, *results.Run) bool) {
		for _, e := range entries {
			if !yield(e, corpusRun(t, e)) {
				return
			}
		}
	}
}

// TestCorpus judges every recorded run anew. No verdict may be wrong, and the table of
// what is decided is kept: a change of rules shows what it did to it.
func TestCorpus(t *testing.T) {
	t.Parallel()
	var rows []*tallied
	byName := map[string]*tallied{}
	all := &tallied{name: "all"}
	for e, run := range corpusRuns(t) {
		name := e.Volume + "\t" + e.Profile
		if byName[name] == nil {
			byName[name] = &tallied{name: name}
			rows = append(rows, byName[name])
		}
		v := evaluate.Run(run)
		byName[name].add(e, v)
		all.add(e, v)
		if e.Answered(v) == corpus.Wrong {
			t.Errorf("%s: the verdict is %s, right is one of %v", e.File, v.Status, e.Want)
		}
	}
	compareTable(t, filepath.Join(corpusDir, "table.txt"), table(append(rows, all)))
}

// TestCorpusWithLessSeen judges the recorded runs as kernels and containers would have shown them that
// tell less of the machine: fewer may be decided, but three of four, and none wrongly.
func TestCorpusWithLessSeen(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name string
		hide func(*measure.Context)
	}{
		{"no PSI", func(c *measure.Context) { c.Pressure = nil }},
		{"no sentinel", func(c *measure.Context) { c.Withheld = nil }},
		{"neither", func(c *measure.Context) { c.Pressure, c.Withheld = nil, nil }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			all, runs := tallied{name: tt.name}, 0
			for e, run := range corpusRuns(t) {
				runs++
				for _, m := range run.Measurements() {
					for i := range m.Rounds {
						tt.hide(&m.Rounds[i].Context)
					}
				}
				v := evaluate.Run(run)
				all.add(e, v)
				if e.Answered(v) == corpus.Wrong {
					t.Errorf("%s: the verdict is %s, right is one of %v", e.File, v.Status, e.Want)
				}
			}
			if n := all.answers[corpus.Undecided]; 4*n > runs {
				t.Errorf("%d of %d are undecided, want at most a quarter", n, runs)
			}
			t.Logf("\n%s", table([]*tallied{&all}))
		})
	}
}

// TestCorpusAgainstVolume: where a slow volume's machine was short of CPU, so that a limit stays
// open, the report says what speaks against the volume all the same.
func TestCorpusAgainstVolume(t *testing.T) {
	want := map[string]string{
		"flush-3-ms-6-slots-two-cpu-burners-raft-1.json.zst": "against the volume: max was 571 ms also without the moments that lacked CPU",
		"flush-15-ms-busy-neighbours-raft.json.zst":          "against the volume: loop0 was at 96% utilization, mean device flush latency 20.2 ms",
	}
	for file, words := range want {
		run := corpusRun(t, corpus.Entry{File: file})
		if !slices.ContainsFunc(evaluate.Run(run).Findings, func(f results.Finding) bool {
			return f.Cause != nil && f.Cause.OfHost() && strings.Contains(strings.Join(f.Cause.Evidence, "; "), words)
		}) {
			t.Errorf("%s: no finding says %q", file, words)
		}
	}
}

// TestCorpusInPart judges the recorded runs by some of their rounds each: what a run met by chance
// may leave a limit undecided, and must not make a verdict wrong.
func TestCorpusInPart(t *testing.T) {
	t.Parallel()
	chance := rand.New(rand.NewPCG(1, 2))
	for e, run := range corpusRuns(t) {
		for range 2 {
			part := inPart(run, chance)
			if v := evaluate.Run(part); e.Answered(v) == corpus.Wrong {
				t.Errorf("%s, %d of %d rounds: the verdict is %s, right is one of %v", e.File, len(part.Rounds()), len(run.Rounds()), v.Status, e.Want)
			}
		}
	}
}

// inPart is a run with some turns of each step, two or more where there are as many.
func inPart(run *results.Run, chance *rand.Rand) *results.Run {
	part := *run
	part.Steps = slices.Clone(run.Steps)
	for i := range part.Steps {
		var turns []time.Time // the metrics of a turn began at the same time
		for _, m := range run.Steps[i].Measurements {
			for _, r := range m.Rounds {
				if !slices.ContainsFunc(turns, r.Start.Equal) {
					turns = append(turns, r.Start)
				}
			}
		}
		chance.Shuffle(len(turns), func(a, b int) { turns[a], turns[b] = turns[b], turns[a] })
		left := turns[min(len(turns), 2+chance.IntN(max(1, len(turns)-1))):]
		part.Steps[i].Measurements = slices.Clone(run.Steps[i].Measurements)
		for j := range part.Steps[i].Measurements {
			m := &part.Steps[i].Measurements[j]
			m.Rounds = slices.DeleteFunc(slices.Clone(m.Rounds), func(r measure.Round) bool { return slices.ContainsFunc(left, r.Start.Equal) })
		}
		part.Steps[i].Measurements = slices.DeleteFunc(part.Steps[i].Measurements, func(m measure.Measurement) bool { return len(m.Rounds) == 0 })
	}
	return &part
}

// tallied counts the answers of a row.
type tallied struct {
	name                string
	answers             [corpus.Wrong + 1]int
	causes, rightCauses int
}

func (c *tallied) add(e corpus.Entry, v results.Verdict) {
	c.answers[e.Answered(v)]++
	right, asked := e.Causes(v)
	c.rightCauses, c.causes = c.rightCauses+right, c.causes+asked
}

func table(rows []*tallied) []byte {
	var out bytes.Buffer
	w := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "volume\tprofile\texpected\tpartly\tundecided\twrong\tcause right")
	for _, c := range rows {
		name := c.name
		if !strings.Contains(name, "\t") {
			name += "\t"
		}
		fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%d\t%d of %d\n", name, c.answers[corpus.Expected], c.answers[corpus.Partly], c.answers[corpus.Undecided], c.answers[corpus.Wrong], c.rightCauses, c.causes)
	}
	_ = w.Flush() // a buffer takes all
	return out.Bytes()
}

func compareTable(t *testing.T, path string, got []byte) {
	t.Helper()
	t.Logf("\n%s", got)
	if *updateCorpus {
		if err := os.WriteFile(path, got, 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Errorf("the rules answer otherwise than before; where that is meant, go test ./results/evaluate -run Corpus -update\n%s", diff)
	}
}
