package render

import (
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"storebench/internal/testutil/runtest"
	"storebench/results"
)

// recordedFiles returns the paths of the corpus and of the samples.
func recordedFiles(t *testing.T) []string {
	t.Helper()
	corpus, _ := filepath.Glob("../testdata/corpus/*.json.zst")
	samples, _ := filepath.Glob("../../docs/samples/*.json.zst")
	if len(corpus) == 0 || len(samples) == 0 {
		t.Fatal("no recorded runs")
	}
	return append(corpus, samples...)
}

// sharedFiles maps the path of a recorded file to its results.File.
var sharedFiles sync.Map

// sharedFile returns a recorded file, which is decoded only once because that is slow. All tests share its
// content, so they must not change it.
func sharedFile(t *testing.T, path string) results.File {
	t.Helper()
	if file, ok := sharedFiles.Load(path); ok {
		return file.(results.File)
	}
	file := runtest.ReadFile(t, path)
	sharedFiles.Store(path, file)
	return file
}

func corpusPath(name string) string {
	return filepath.Join("..", "testdata", "corpus", name+".json.zst")
}

// corpusRun returns a copy of a run of the corpus. A test may change its fields and its thresholds, but nothing
// else that it refers to. To change measurements, use runtest.Read.
func corpusRun(t *testing.T, name string) *results.Run {
	t.Helper()
	run := *sharedFile(t, corpusPath(name)).Check
	run.Thresholds = slices.Clone(run.Thresholds)
	return &run
}

func corpusCheck(t *testing.T, name string) Check {
	t.Helper()
	return NewCheck(corpusRun(t, name))
}
