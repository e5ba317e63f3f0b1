package profiles

import (
	"strings"
	"testing"
	"time"
)

// The ranges come from the device counters of real servers, and for sync always and restarts from
// those of the probes on a volume without limits.
func TestDemand(t *testing.T) {
	base := builtinProfile(t, Default).Workload
	with := func(change func(*Workload)) Demand {
		w := base
		change(&w)
		return w.Demand()
	}
	filtered := func(w *Workload) { w.Streams, w.Consumers, w.Rate, w.MessageSize = 3, 4150, 200, 650 }
	watched := with(func(w *Workload) {
		w.Streams, w.Consumers, w.Fanout, w.Rate = 1, 587, 587, 10
		w.Stream.MaxMsgsPerSubject, w.Consumer = 1, Watcher()
	})
	// single returns the demand of one R1 stream without consumers.
	single := func(w Workload) Demand {
		w.Streams, w.Replicas, w.MessageSize = 1, 1, 200
		return w.Demand()
	}
	erasing := single(Workload{Rate: 170, EraseRate: 170})
	plain := base.Demand()
	for _, tt := range []struct {
		name           string
		got, low, high float64
	}{
		{"default IOPS", plain.WriteIOPS, 425, 455},
		{"default mean throughput", plain.MeanThroughput, 3.8e6, 4.4e6},
		{"default peak throughput", plain.Throughput, 9.5e6, 10.5e6},
		{"150 consumers", with(func(w *Workload) { w.Consumers = 150 }).WriteIOPS, 1500, 1520},
		{"filtered consumers", with(filtered).WriteIOPS, 400, 500},
		{"unfiltered consumers", with(func(w *Workload) { filtered(w); w.Fanout = 1383 }).WriteIOPS, 41_500, 41_600},
		{"no consumers", with(func(w *Workload) { w.Consumers = 0 }).WriteIOPS, 1, 20},
		{"sync always", with(func(w *Workload) { w.Sync = "always" }).WriteIOPS, 4200, 7000},
		{"one replica", with(func(w *Workload) { w.Replicas = 1 }).Throughput / plain.Throughput, 0.45, 0.55},
		{"restart reads", with(func(w *Workload) { w.Streams, w.Consumers = 100, 0 }).RestartReads, 950, 1150},
		{"restart writes", with(func(w *Workload) { w.Streams, w.Consumers = 2, 200 }).RestartWrites, 1300, 1600},
		{"restart bytes", with(func(w *Workload) { w.Streams, w.Consumers = 100, 0 }).RestartBytes, 75e6, 90e6},
		{"watcher IOPS", watched.WriteIOPS, 0, 5},
		{"watcher election writes", watched.ElectionWrites, 4, 8},
		{"async", single(Workload{Rate: 2000, Sync: "always", Stream: StreamConfig{PersistMode: PersistAsync}}).WriteIOPS, 1, 10},
		{"erase fsyncs", erasing.Fsyncs, 165, 175},
		{"erase throughput", erasing.MeanThroughput, 5.9e6, 6.7e6},
		{"synced removals", single(Workload{Rate: 100, Consumers: 1, Sync: "always", Stream: StreamConfig{Retention: RetentionWorkQueue}}).Fsyncs, 200, 230},
		{"200 staged batches", single(Workload{Rate: 2000, AtomicBatch: 10}).Fsyncs, 990, 1010},
		{"200 synced batches", single(Workload{Rate: 2000, AtomicBatch: 10, Sync: "always"}).Fsyncs, 1190, 1210},
		{"serial fsyncs", Workload{Rate: 2324, Streams: 1, Replicas: 1, Sync: "always"}.SerialFsyncs(), 2324, 2324},
		{"a short sync interval has no burst", with(func(w *Workload) { w.SyncInterval = Duration(time.Second) }).Throughput, 4e6, 5e6},
		{"space for 61 GiB", with(func(w *Workload) { w.Stored = 61 << 30 }).Space, 80 << 30, 85 << 30},
		{"space for many small streams", with(func(w *Workload) { w.Streams, w.Stored = 33_931, 24<<30 }).Space, 32 << 30, 70 << 30},
	} {
		if tt.got < tt.low || tt.got > tt.high {
			t.Errorf("%s: %.4g, want %.4g to %.4g", tt.name, tt.got, tt.low, tt.high)
		}
	}
}

func TestDemandGrowsWithRate(t *testing.T) {
	for _, w := range []Workload{{}, {Replicas: 1, Sync: "always"}, {Sync: "always"}, {Sync: "always", FsyncPerMessage: true}, {Stream: StreamConfig{MaxMsgsPerSubject: 1}}, {Replicas: 1, AtomicBatch: 10}} {
		w.MessageSize, w.Streams, w.Consumers = 1024, 500, 900
		var before Demand
		for w.Rate = 0.01; w.Rate < 1e7; w.Rate *= 1.5 {
			d := w.Demand()
			if d.WriteIOPS <= before.WriteIOPS || d.Throughput <= before.Throughput {
				t.Fatalf("%+v: Demand() = %+v, want more than %+v", w, d, before)
			}
			before = d
		}
	}
}

func TestAssumptions(t *testing.T) {
	w := builtinProfile(t, Default).Workload
	if notes := w.Assumptions(); notes != nil {
		t.Errorf("the default workload has notes: %q", notes)
	}
	w.Fanout = 12
	if notes := w.Assumptions(); len(notes) != 1 {
		t.Errorf("a fan-out above the consumers of a stream has the notes %q, want one", notes)
	}
	w.Fanout, w.Consumers, w.Consumer = 0, 4000, Watcher()
	if notes := w.Assumptions(); notes != nil {
		t.Errorf("watchers have notes: %q", notes)
	}
	w.Consumer = ConsumerConfig{}
	w.Consumers, w.Rate, w.Compression, w.Replicas = 4000, 200, "s2", 5
	notes := strings.Join(w.Assumptions(), "\n")
	for _, want := range []string{"fan-out 1 is assumed", "--fanout 1000", "incompressible", "5 replicas"} {
		if !strings.Contains(notes, want) {
			t.Errorf("%q is not in:\n%s", want, notes)
		}
	}
}

func TestRelativeBounds(t *testing.T) {
	for text, want := range map[string]string{
		"write_iops > 0.5x":     "write_iops > 220/s",
		"write_throughput > 2x": "write_throughput > 20.2MB/s",
		"publish_rate > 2x":     "publish_rate > 2000/s",
		"store_rate.rate > 2x":  "store_rate.rate > 2000/s",
	} {
		threshold, err := ParseThreshold(text)
		if err != nil {
			t.Fatal(err)
		}
		p := Profile{Workload: Workload{Rate: 1000}, Thresholds: []Threshold{threshold}}
		p.Resolve()
		if got := p.Thresholds[0].WithDemand(440, 10.08e6).Text; got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
