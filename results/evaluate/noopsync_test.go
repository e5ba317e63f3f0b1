package evaluate

import (
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/results"
	"storebench/results/measure"
	"storebench/results/system"
)

// synced is a run whose fdatasync and rename took so long.
func synced(t *testing.T, fdatasync, rename time.Duration) *results.Run {
	t.Helper()
	run := runOf(t, times(3, latencies(ops(1000, fdatasync))), "fsync.fdatasync p99 < 10s")
	syncs := measure.Measurement{Metric: "fdatasync", Unit: measure.Seconds, Kind: measure.FileSync, Rounds: run.Steps[0].Measurements[0].Rounds}
	renames := measure.Measurement{Metric: "rename", Unit: measure.Seconds, Kind: measure.DirSync, Rounds: times(3, latencies(ops(1000, rename)))}
	run.Steps = []results.Step{
		{Name: "fsync", Probe: "fsync", Rounds: 3, Parameters: map[string]string{"pattern": "append", "concurrency": "1"}, Measurements: []measure.Measurement{syncs}},
		{Name: "dir-sync", Probe: "dir-sync", Rounds: 3, Parameters: map[string]string{"concurrency": "1"}, Measurements: []measure.Measurement{renames}},
	}
	return run
}

func TestNoopSync(t *testing.T) {
	tests := []struct {
		name              string
		fdatasync, rename time.Duration
		known             bool // not to persist
		os                string
		want              results.Status
		says              string
	}{
		{"a disk", 200 * time.Microsecond, 250 * time.Microsecond, false, "linux", results.Pass, ""},
		{"a fast disk", 12 * time.Microsecond, 10 * time.Microsecond, false, "linux", results.Pass, ""},
		{"a journal that makes renames cheap", 200 * time.Microsecond, 60 * time.Microsecond, false, "linux", results.Pass, ""},
		{"a sync that does nothing", 2 * time.Microsecond, 8 * time.Microsecond, false, "linux", results.Warn, "the cost of a system call"},
		{"a directory sync that does nothing", 10 * ms, 30 * time.Microsecond, false, "linux", results.Warn, "directory fsync does nothing"},
		{"no directory sync at all", 10 * ms, 30 * time.Microsecond, false, "windows", results.Pass, ""},
		{"a doubt about what is known", 2 * time.Microsecond, 8 * time.Microsecond, true, "linux", results.Fail, "lives in memory"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			run := synced(t, tt.fdatasync, tt.rename)
			run.Host.OS = tt.os
			if tt.known {
				run.Volume.Durability = system.Durability{State: system.NotDurable, Reason: "it lives in memory"}
			}
			v := Run(run)
			told := ""
			for _, f := range v.Findings {
				if f.Threshold == nil {
					told += f.Reason()
				}
			}
			if v.Status != tt.want || (told == "") != (tt.says == "") || !strings.Contains(told, tt.says) {
				t.Errorf("verdict %s, %q; want %s, %q", v.Status, told, tt.want, tt.says)
			}
		})
	}
}

func TestSyncsThatGoNowhere(t *testing.T) {
	tests := []struct {
		name               string
		files, directories []uint64 // requests beside the 1,000 syncs of each round
		want               results.Status
		says               string
	}{
		{"not counted", nil, nil, results.Pass, ""},
		{"one request for each sync", []uint64{1000, 1000, 1000}, []uint64{1000, 1000, 1000}, results.Pass, ""},
		{"none", []uint64{0, 0, 0}, []uint64{0, 0, 0}, results.Inconclusive, "1,000 fdatasyncs the whole machine made 0 requests"},
		{"others write in two rounds", []uint64{5000, 300, 2000}, nil, results.Inconclusive, "made 300 requests"},
		{"none for directories", []uint64{4000, 4000, 4000}, []uint64{8, 2, 0}, results.Warn, "directory fsync does nothing"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			run := synced(t, 200*time.Microsecond, 250*time.Microsecond)
			for step, counts := range [][]uint64{tt.files, tt.directories} {
				for round := range counts {
					run.Steps[step].Measurements[0].Rounds[round].Context.DownstreamRequests = &counts[round]
				}
			}
			v, told := Run(run), ""
			if at := slices.IndexFunc(v.Findings, results.Finding.AboutDurability); at >= 0 {
				told = v.Findings[at].Reason()
			}
			if v.Status != tt.want || (told == "") != (tt.says == "") || !strings.Contains(told, tt.says) {
				t.Errorf("verdict %s, %q; want %s, %q", v.Status, told, tt.want, tt.says)
			}
		})
	}
}

// A container can answer all syncs by itself. Any disk is fast then.
func TestSuppressedSyncs(t *testing.T) {
	for _, tt := range []struct {
		name     string
		took     time.Duration
		requests uint64 // beside the 1,000 syncs of a round
		option   string
		want     results.Status
	}{
		{"suppressed", time.Microsecond, 30, "rw", results.Inconclusive},
		{"others keep the device busy", time.Microsecond, 2000, "rw", results.Warn},
		{"persistent memory", time.Microsecond, 0, "dax=always", results.Warn},
		{"another device of the file system takes them", 200 * time.Microsecond, 0, "rw", results.Pass},
	} {
		run := synced(t, tt.took, 250*time.Microsecond)
		run.Volume.MountOptions = []string{tt.option}
		run.Steps[0].Measurements[0].Rounds[0].Context.Device = &measure.Device{Writes: tt.requests}
		if got := Run(run).Status; got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}
