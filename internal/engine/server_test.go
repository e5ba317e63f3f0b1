package engine

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"storebench/internal/engine/runner"
	"storebench/internal/nats/natsfs"
	"storebench/internal/profiles"
	"storebench/internal/profiles/workload"
	"storebench/internal/testutil/runtest"
)

func TestResolveServer(t *testing.T) {
	linked := natsfs.SyncsNewFiles(natsfs.TestedVersion)
	for _, tt := range []struct {
		version           string
		given, semaphore  int
		fixed, perMessage bool
		syncsNewFiles     bool
		inPlace           bool
		note              string
	}{
		{version: "", semaphore: 4096, syncsNewFiles: linked},
		{version: "", given: 16, semaphore: 16, syncsNewFiles: linked},
		{version: "2.10.29", semaphore: 4, fixed: true, perMessage: true, inPlace: true},
		{version: "2.12.4", semaphore: 4, fixed: true, perMessage: true},
		{version: "2.12.12", semaphore: 4, fixed: true, perMessage: true, note: "a CPU count of 4"},
		{version: "2.12.12", given: 16, semaphore: 16, fixed: true, perMessage: true},
		{version: "2.12.14", semaphore: 4096, perMessage: true},
		// Messages of replicated streams share fsyncs since nats-server 2.15.0.
		{version: "2.14.10", semaphore: 4096, perMessage: true},
		{version: "2.14.11", semaphore: 4096, perMessage: true, syncsNewFiles: true},
		{version: "2.15.0", semaphore: 4096},
		{version: "2.15.3", semaphore: 4096},
		{version: "2.15.4", semaphore: 4096, syncsNewFiles: true},
		{version: "2.99.0", semaphore: 4096, syncsNewFiles: true, note: "the latest known version"},
	} {
		got := workload.Server{Version: tt.version, Semaphore: tt.given}
		want := workload.Server{
			Version: tt.version, Semaphore: tt.semaphore, FixedSemaphore: tt.fixed, FsyncPerMessage: tt.perMessage,
			SyncsNewFiles: tt.syncsNewFiles, OverwritesFiles: tt.inPlace, ErasesInPlace: tt.inPlace, ReusesWriteBuffers: tt.inPlace,
		}
		note, err := ResolveServer(&got)
		if err != nil || got != want || !strings.Contains(note, tt.note) || !tt.fixed && tt.note == "" && note != "" {
			t.Errorf("%+v: got %+v, note %q, error %v", tt, got, note, err)
		}
	}
	for version, want := range map[string]string{"2.13.1": "there is no 2.13", "latest": "latest"} {
		if _, err := ResolveServer(&workload.Server{Version: version}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("version %s: got %v, want %q", version, err, want)
		}
	}
}

func installed(version string) runner.Server {
	return runner.Server{Program: "/bin/server", Version: version}
}

// Options of the test cluster that have no effect are noted.
func TestClusterNotes(t *testing.T) {
	for _, tt := range []struct {
		name, step, memoryDir string
		server                runner.Server
		semaphore             int
		want                  []string
	}{
		{name: "no options", step: "fsync"},
		{"no cluster", "fsync", "/mem", installed("2.12.4"), 6, []string{"--memory-dir", "--nats-server"}},
		{"both options used", "cluster", "/mem", installed("2.15.2"), 16, nil},
		{"no max_concurrent_io", "cluster", "", installed("2.12.4"), 16, []string{"semaphore size of 6"}},
		{"its fixed size", "cluster", "", installed("2.12.4"), 6, nil},
	} {
		req := newRequest(t, profiles.Default)
		req.Only, req.MemoryDir, req.Server = []string{tt.step}, tt.memoryDir, tt.server
		req.Profile.Workload.Server.Semaphore = tt.semaphore
		if notes := mustPrepare(t, req).Runner.Notes; !slices.EqualFunc(notes, tt.want, strings.Contains) {
			t.Errorf("%s: notes %q, want %q", tt.name, notes, tt.want)
		}
	}
}

// An installed server cannot evaluate pauses shorter than it logs, leader transfers before 2.11, or anything
// that needs /raftz before 2.10.18. Such a threshold is dropped with a note, and is an error in a flag.
func TestSupportedThresholds(t *testing.T) {
	for _, tt := range []struct {
		threshold string
		server    runner.Server
		kept      bool
	}{
		{"readloop_pause < 100ms", runner.Server{}, true},
		{"readloop_pause < 100ms", installed("2.15.2"), false},
		{"readloop_pause < 2s", installed("2.15.2"), true},
		{"meta_snapshot.max < 2s", runner.Server{}, true},
		{"meta_snapshot.max < 2s", installed("2.15.2"), true}, // it has no data, and so prevents a pass
		{"leader_transfer.max < 4s", installed("2.11.0"), true},
		{"leader_transfer.max < 4s", installed("2.10.29"), false},
		{"replica_lag < 100", installed("2.10.18"), true},
		{"replica_lag < 100", installed("2.10.17"), false},
	} {
		t.Run(tt.threshold+" "+tt.server.Version, func(t *testing.T) {
			req := newRequest(t, profiles.Default)
			req.Server, req.Host.CPUs, req.Profile.Workload.Server.Semaphore = tt.server, 4, 4
			req.Profile.Thresholds = []profiles.Threshold{runtest.Threshold(t, tt.threshold, profiles.LevelWarn)}
			c := mustPrepare(t, req)
			if kept := len(c.Run.Thresholds); (kept == 1) != tt.kept || kept+len(c.Runner.Notes) != 1 {
				t.Errorf("kept %v, notes %q", c.Run.Thresholds, c.Runner.Notes)
			}
			req.Thresholds, req.Profile.Thresholds = req.Profile.Thresholds, nil
			if _, err := Prepare(req); tt.kept {
				must(t, err)
			} else {
				wantUsageError(t, err, tt.threshold)
			}
		})
	}
}
