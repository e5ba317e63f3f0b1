package probes

import (
	"math"
	"slices"
	"testing"
	"time"

	"storebench/results/measure"
)

func TestDiskUseWarnsOfBackgroundIO(t *testing.T) {
	usage := func(writes uint64) deviceUsage {
		return deviceUsage{elapsed: time.Second, completed: 1, stats: measure.Context{Device: &measure.Device{Writes: writes}}}
	}
	for background, want := range map[uint64]int{0: 0, 5: 0, 30: 1} {
		for _, m := range usage(100).demands(usage(100), 0, usage(background)) {
			if len(m.Warnings) != want {
				t.Errorf("%d background writes: %q, want %d warnings", background, m.Warnings, want)
			}
		}
	}
}

// The expected values are Raft log MB/s measured on real servers (docs/accuracy.md). They are the
// device's total minus the stream's blocks, and accurate to 0.1 MB/s.
func TestLogBytesPerMessage(t *testing.T) {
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
		if got := p.logBytesPerMessage() * p.Rate / 1e6; math.Abs(got-test.want) > .1 {
			t.Errorf("%s: %.2f, want %v", test.name, got, test.want)
		}
	}
}

// Demand is extrapolated to inactive consumers and to messages that did not complete.
func TestDiskUseScales(t *testing.T) {
	usage := func(writes uint64, done float64) deviceUsage {
		return deviceUsage{elapsed: time.Second, completed: done, stats: measure.Context{Device: &measure.Device{Writes: writes}}}
	}
	for _, test := range []struct {
		name        string
		with        deviceUsage
		extra, want float64
		warnings    int
	}{
		{"all read", usage(100, 1), 0, 100, 0},
		{"a third reads", usage(100, 1), 2, 260, 0},
		{"half of the messages", usage(100, .5), 0, 200, 1},
	} {
		all := test.with.demands(usage(20, 1), test.extra, deviceUsage{})
		m := all[slices.IndexFunc(all, func(m measure.Measurement) bool { return m.Labels[measure.DemandLabel] == measure.Writes })]
		if got := *m.Rounds[0].Value; got != test.want || len(m.Warnings) != test.warnings {
			t.Errorf("%s: %v write IOPS, want %v; %q", test.name, got, test.want, m.Warnings)
		}
	}
	full := usage(100, 1)
	if full.saturated = true; full.demands(deviceUsage{}, 0, deviceUsage{}) != nil {
		t.Error("a saturated device reports a demand")
	}
	if all := usage(100, 0).demands(deviceUsage{}, 0, deviceUsage{}); all != nil {
		t.Errorf("got %+v without any stored message", all)
	}
}
