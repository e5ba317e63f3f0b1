package logs

import (
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/nats/serverlog"
	"storebench/results"
)

// recordings has logs of real servers with known faults, which its README.md describes.
const recordings = "testdata/recorded"

type recordedCase struct {
	name   string
	within time.Duration // only so much of the logs, from their beginning; 0 is all
	status results.Status
	first  string   // the first finding; empty where there must be none
	nodes  []string // of that finding
	also   []string // findings that must be there besides
	not    []string // findings that must not be there
}

var (
	node0    = []string{"nats-0"}
	allNodes = []string{"nats-0", "nats-1", "nats-2"}
	// others are what a fault of a volume must not be blamed on.
	others = []string{"cpu", "process-pause", "network", "meta-layer", "catch-up", "empty-volume", "unknown"}
	// noStorage are what must not be found where no line proves it.
	noStorage = []string{"slow-storage", "write-failed", "corruption", "apply-queue", "ingest"}
)

// recorded are the cases and what is known of each: what was wrong, and where.
var recorded = []recordedCase{
	{name: "healthy", status: results.Pass},

	// With default settings little waits for a flush, and what does has no line of its own:
	// consumers without quorum, and three slow readloops, have other causes too.
	{name: "flush-one", status: results.Inconclusive, first: "unknown", nodes: node0, not: noStorage},
	{name: "stalls", status: results.Inconclusive, first: "unknown", nodes: node0, not: noStorage},
	// These show what waits for JetStream's lock, or a replica that stands still, and
	// nothing of a write.
	{name: "flush-all", status: results.Inconclusive, first: "slow-storage", nodes: allNodes, not: others},
	{name: "flush-all-2.12.4", status: results.Inconclusive, first: "slow-storage", nodes: allNodes, not: others},
	{name: "flush-one-always", status: results.Inconclusive, first: "slow-storage", nodes: node0, not: others},
	{name: "flush-one-always-2.12.4", status: results.Inconclusive, first: "slow-storage", nodes: node0, not: others},
	{name: "flush-all-always-2.12.4", status: results.Inconclusive, first: "slow-storage", nodes: allNodes, not: others},
	{name: "stalls-2.12.4", status: results.Inconclusive, first: "slow-storage", nodes: node0, not: others},
	{name: "hang", status: results.Inconclusive, first: "slow-storage", nodes: node0, not: others},
	{name: "hang-2.12.4", status: results.Inconclusive, first: "slow-storage", nodes: node0, not: others},
	{name: "slots", status: results.Inconclusive, first: "slow-storage", nodes: allNodes, also: []string{"unclean-stop"}, not: others},
	// What tells of writes is written when they are done: until then it is a suspicion.
	// Once the server no longer read its routes either.
	{name: "hang-long", status: results.Fail, first: "slow-storage", nodes: node0, not: others},
	{name: "hang-long", within: 3 * time.Minute, status: results.Inconclusive, first: "slow-storage", nodes: node0, not: others},
	{name: "hang-long-2.12.4", status: results.Fail, first: "slow-storage", nodes: node0, not: others},
	{name: "hang-long-2.12.4", within: 3 * time.Minute, status: results.Inconclusive, first: "slow-storage", nodes: node0, not: others},
	{name: "hang-long-again", status: results.Fail, first: "slow-storage", nodes: node0, also: []string{"network"}, not: []string{"cpu", "process-pause", "meta-layer", "unknown"}},
	// Here a snapshot of the meta layer was slow as well.
	{name: "flush-all-always", status: results.Fail, first: "slow-storage", nodes: allNodes, not: others},

	{name: "read", status: results.Warn, first: "unclean-stop", nodes: node0, not: slices.Concat(others, noStorage)},
	{name: "full", status: results.Fail, first: "out-of-space", nodes: node0, not: others},
	// The errors of the device came first; ext4 went read-only for them.
	{name: "io-error", status: results.Fail, first: "io-error", nodes: node0, also: []string{"read-only"}, not: others},
	{name: "read-only", status: results.Fail, first: "io-error", nodes: node0, also: []string{"read-only"}, not: others},

	{name: "cpu", status: results.Pass},
	{name: "cpu-2.12.4", status: results.Pass},
	{name: "cpu-quota", status: results.Pass, first: "cpu", nodes: allNodes, not: noStorage},
	{name: "cpu-quota-2.12.4", status: results.Pass, first: "cpu", nodes: allNodes, not: noStorage},
	{name: "pauses", status: results.Pass, first: "cpu", nodes: node0, not: noStorage},
	{name: "paused", status: results.Pass, first: "network", nodes: node0, not: slices.Concat(noStorage, []string{"unknown"})},
	{name: "partition", status: results.Pass, first: "network", nodes: node0, not: slices.Concat(noStorage, []string{"unknown"})},
	{name: "route", status: results.Pass, first: "network", nodes: allNodes[:2], not: slices.Concat(noStorage, []string{"unknown"})},
	{name: "killed-2.12.4", status: results.Warn, first: "unclean-stop", nodes: node0, not: slices.Concat(others, noStorage)},
	{name: "killed", status: results.Warn, first: "unclean-stop", nodes: node0, not: slices.Concat(others, noStorage)},
}

// TestRecorded: the diagnosis of what real servers logged is right, however it was
// collected.
func TestRecorded(t *testing.T) {
	for _, c := range recorded {
		t.Run(c.name, func(t *testing.T) {
			logs := recording(t, c.name)
			var until time.Time
			if c.within > 0 {
				until = linesOf(logs[0])[0].at.Add(c.within)
			}
			plain := diagnoseFiles(t, logs, until)
			var found []string
			for _, f := range plain.Findings {
				found = append(found, f.Name)
				if slices.Contains(c.not, f.Name) {
					t.Errorf("%s: %s", f.Name, f.What)
				}
			}
			first, nodes := "", []string(nil)
			if len(found) > 0 {
				first, nodes = found[0], plain.Findings[0].Nodes
			}
			if plain.Status != c.status || first != c.first || !slices.Equal(nodes, c.nodes) {
				t.Errorf("%s, %q on %q; want %s, %q on %q: %+v", plain.Status, found, nodes, c.status, c.first, c.nodes, plain.Findings)
			}
			for _, name := range c.also {
				if !slices.Contains(found, name) {
					t.Errorf("no %s among %q", name, found)
				}
			}
			if n := len(plain.Page().Lines.Text()); n > 8 {
				t.Errorf("the diagnosis has %d lines", n)
			}
			if answer := strings.Join(plain.Page().Lines.Text(), "\n"); plain.Verdict != results.Pass && !strings.Contains(answer, "\nnow ") {
				t.Errorf("the diagnosis has no step:\n%s", answer)
			}
			if len(plain.Nodes) != len(logs) || plain.Nodes[0].Name != "nats-0" {
				t.Errorf("the nodes are %+v", plain.Nodes)
			}
			for _, w := range wrappers {
				t.Run(w.name, func(t *testing.T) {
					d := diagnoseFiles(t, w.wrap(logs), until)
					if diff := cmp.Diff(told(plain), told(d)); diff != "" {
						t.Errorf("it is told another way than of the plain logs (-plain +this):\n%s", diff)
					}
				})
			}
		})
	}
}

// TestRecordedSoFar: whoever reads the logs while it goes on is not told of failing
// storage where storage is not what fails.
func TestRecordedSoFar(t *testing.T) {
	for _, c := range recorded {
		if c.status != results.Pass {
			continue
		}
		logs := recording(t, c.name)
		begun := linesOf(logs[0])[0].at
		for after := 5 * time.Second; after < 2*time.Minute; after += 5 * time.Second {
			if d := diagnoseFiles(t, logs, begun.Add(after)); d.Status == results.Fail {
				t.Errorf("%s after %v: %s", c.name, after, d.Findings[0].What)
			}
		}
	}
}

// TestEveryRecording: none is kept that no case asks.
func TestEveryRecording(t *testing.T) {
	entries, err := os.ReadDir(recordings)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if e.IsDir() && !slices.ContainsFunc(recorded, func(c recordedCase) bool { return c.name == e.Name() }) {
			t.Errorf("%s is in no table", e.Name())
		}
	}
}

// told is what must not depend on how the logs were collected.
func told(d *Diagnosis) *Diagnosis {
	same := *d
	same.Lines, same.Foreign, same.Skipped, same.Notes, same.Guessed = 0, 0, 0, nil, false
	same.Nodes = slices.Clone(d.Nodes)
	for i := range same.Nodes {
		same.Nodes[i].Lines = 0
	}
	return &same
}

// file is a log as somebody has it.
type file struct{ name, text string }

// recording is the logs of a case, a file each server.
func recording(t *testing.T, name string) (files []file) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(recordings, name, "*.log.gz"))
	if err != nil || len(paths) != 3 {
		t.Fatalf("%d logs of %s, %v", len(paths), name, err)
	}
	for _, path := range paths {
		f, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		unpacked, err := gzip.NewReader(f)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(unpacked)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file{strings.TrimSuffix(filepath.Base(path), ".log.gz"), string(text)})
	}
	return files
}

func diagnoseFiles(t *testing.T, files []file, until time.Time) *Diagnosis {
	t.Helper()
	l := Lines{Until: until}
	for _, f := range files {
		if err := (serverlog.Parser{}).Read(strings.NewReader(f.text), l.Source(f.name).Add); err != nil {
			t.Fatal(err)
		}
	}
	return l.Diagnose()
}
