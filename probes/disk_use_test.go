package probes

import (
	"math"
	"slices"
	"testing"
	"time"

	"storebench/results/measure"
)

// TestDiskUseOfOthers: what a disk does for others is counted, and told.
func TestDiskUseOfOthers(t *testing.T) {
	did := func(writes uint64) use {
		return use{took: time.Second, done: 1, around: measure.Context{Device: &measure.Device{Writes: writes}}}
	}
	for others, told := range map[uint64]int{0: 0, 5: 0, 30: 1} {
		for _, m := range did(100).demands(did(100), 0, did(others)) {
			if len(m.Warnings) != told {
				t.Errorf("%d writes for others: %q, want %d warnings", others, m.Warnings, told)
			}
		}
	}
}

// TestLogWritten: what of a Raft log reaches the disk, in MB a second, as it did below real servers (docs/accuracy.md). Those
// figures are what was left of the device's count without the stream's blocks, so they hold to a tenth of a MB.
func TestLogWritten(t *testing.T) {
	for _, test := range []struct {
		name          string
		rate          float64
		size, streams int
		want          float64
	}{
		{"gone after 7 s", 600, 4 << 10, 2, .1},
		{"gone after 25 s", 1500, 512, 3, .17},
		{"kept for 30 s at times", 1000, 1 << 10, 4, .5},
		{"just large enough to be compressed", 127, 8 << 10, 6, .4},
	} {
		p := defaultRaft()
		p.Rate, p.MessageSize, p.Streams = test.rate, measure.Size(test.size), test.streams
		if got := p.logWritten() * p.Rate / 1e6; math.Abs(got-test.want) > .1 {
			t.Errorf("%s: %.2f, want %v", test.name, got, test.want)
		}
	}
}

// TestDiskUseScales: consumers that did not read, and messages that the servers did not get through, ask for their share.
func TestDiskUseScales(t *testing.T) {
	did := func(writes uint64, done float64) use {
		return use{took: time.Second, done: done, around: measure.Context{Device: &measure.Device{Writes: writes}}}
	}
	for _, test := range []struct {
		name       string
		with       use
		more, want float64
		warnings   int
	}{
		{"all read", did(100, 1), 0, 100, 0},
		{"a third reads", did(100, 1), 2, 260, 0},
		{"half of the messages", did(100, .5), 0, 200, 1},
	} {
		all := test.with.demands(did(20, 1), test.more, use{})
		m := all[slices.IndexFunc(all, func(m measure.Measurement) bool { return m.Labels[measure.DemandLabel] == measure.Writes })]
		if got := *m.Rounds[0].Value; got != test.want || len(m.Warnings) != test.warnings {
			t.Errorf("%s: %v writes a second, want %v; %q", test.name, got, test.want, m.Warnings)
		}
	}
	full := did(100, 1)
	if full.full = true; full.demands(use{}, 0, use{}) != nil {
		t.Error("what a disk does at its limit is told as what was asked")
	}
	if all := did(100, 0).demands(use{}, 0, use{}); all != nil {
		t.Errorf("no message was stored, and it tells %+v", all)
	}
}
