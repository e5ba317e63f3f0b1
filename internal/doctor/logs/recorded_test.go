package logs

import (
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"storebench/internal/doctor/diagnosis"
)

const recordings = "../testdata/logs"

func diagnoseRecording(t *testing.T, name string, nodes ...string) *diagnosis.Report {
	t.Helper()
	var a Analyzer
	for _, node := range nodes {
		f, err := os.Open(filepath.Join(recordings, name, node+".log.gz"))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		unzipped, err := gzip.NewReader(f)
		if err != nil {
			t.Fatal(err)
		}
		log, err := io.ReadAll(unzipped)
		if err != nil {
			t.Fatal(err)
		}
		read(t, &a, node, string(log))
	}
	return report(t, &a)
}

// TestRecorded compares the answers with the faults that were injected; see the README of the recordings.
func TestRecorded(t *testing.T) {
	const minSlowFound = 13 // of 16
	faults := map[string]struct {
		kind      diagnosis.Kind // empty if storage was healthy
		allNodes  bool
		wantCause diagnosis.Cause
	}{
		"fsync-all": {kind: diagnosis.Slow, allNodes: true}, "fsync-all-always": {kind: diagnosis.Slow, allNodes: true},
		"semaphore": {kind: diagnosis.Slow, allNodes: true}, "fsync-one": {kind: diagnosis.Slow}, "fsync-one-always": {kind: diagnosis.Slow},
		"hang": {kind: diagnosis.Slow}, "hang-long": {kind: diagnosis.Slow}, "hang-long-2": {kind: diagnosis.Slow},
		"stalls": {kind: diagnosis.Slow}, "read": {kind: diagnosis.Slow},
		"full": {kind: diagnosis.Full}, "io-error": {kind: diagnosis.IOError}, "read-only": {kind: diagnosis.IOError},
		"cpu-quota": {wantCause: diagnosis.CPU}, "pauses": {wantCause: diagnosis.CPU},
		"partition": {wantCause: diagnosis.Network}, "route": {wantCause: diagnosis.Network},
		"healthy": {}, "cpu": {}, "paused": {}, "killed": {},
	}
	entries, err := os.ReadDir(recordings)
	if err != nil {
		t.Fatal(err)
	}
	slowFound := 0
	for _, entry := range entries {
		if !entry.IsDir() {
			continue
		}
		name := entry.Name()
		fault, ok := faults[strings.TrimSuffix(name, "-2.12.4")]
		r := diagnoseRecording(t, name, "nats-0", "nats-1", "nats-2")
		switch {
		case !ok:
		case fault.kind == "":
			clearIfHealthy := name != "healthy" || r.Severity == diagnosis.Clear
			ok = r.Kind == "" && r.Cause == fault.wantCause && clearIfHealthy
		case fault.kind == diagnosis.Slow:
			ok = r.Kind == diagnosis.Slow || r.Storage == diagnosis.Unknown && r.Cause == ""
		default:
			ok = r.Kind == fault.kind && r.Storage == diagnosis.Yes
		}
		wrongNodes := fault.kind != "" && !fault.allNodes && !slices.Equal(r.Nodes, []string{"nats-0"})
		if !ok || wrongNodes {
			t.Errorf("%s: got %s on %v, want %+v", name, verdict(r), r.Nodes, fault)
		}
		if r.Kind == diagnosis.Slow {
			slowFound++
		}
	}
	if slowFound < minSlowFound {
		t.Errorf("%d slow-disk recordings point to storage, want at least %d", slowFound, minSlowFound)
	}
}

func TestPeerOfHungNode(t *testing.T) {
	r := diagnoseRecording(t, "hang-long-2", "nats-1")
	if r.Storage != diagnosis.Unknown || r.Cause != "" || !strings.Contains(r.Steps[0].Text, "log of nats-0") {
		t.Errorf("want an unknown answer that asks for the log of nats-0:\n%s", render(t, r))
	}
}
