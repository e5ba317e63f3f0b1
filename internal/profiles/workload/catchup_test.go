package workload

import (
	"math"
	"testing"

	"storebench/internal/text/units"
	"storebench/internal/upstream"
)

// lightStreams returns replicated streams with one consumer each, at 16 msg/s of 128 KiB in all.
func lightStreams(count int, stored units.Size) Workload {
	g := StreamGroup{Count: count, Rate: 16, Size: 128 << 10, Replicas: 3, Stored: stored, Consumers: []ConsumerGroup{{Count: count}}}
	return Workload{Streams: []StreamGroup{g}}
}

// separateVolumes returns volumes with some MB/s under the load of w.
func separateVolumes(w Workload, megabytes float64) CatchupVolumes {
	rate := megabytes * 1e6
	return CatchupVolumes{Reads: rate, Writes: rate, Utilization: w.Demand().Throughput() / rate}
}

func TestStreamsThatAreSentAtOnce(t *testing.T) {
	r1 := lightStreams(32, 8e9)
	r1.Streams[0].Replicas = 1
	queues := lightStreams(32, 0)
	queues.Streams[0].Config.Retention = RetentionWorkQueue
	mixed := lightStreams(30, 8e9)
	mixed.Streams = append([]StreamGroup{{Count: 30, Rate: 1, Size: 1024, Replicas: 3, Stored: 30 * (9 << 20)}}, mixed.Streams...)
	for name, tt := range map[string]struct {
		workload Workload
		streams  int
		burst    float64
	}{
		"a few":                   {lightStreams(4, 8e9), 4, 4 * upstream.LargeBlock},
		"more than a server asks": {lightStreams(100, 8e9), 32, 32 * upstream.LargeBlock},
		"of unknown size":         {lightStreams(4, 0), 4, 4 * upstream.LargeBlock},
		"a small store":           {lightStreams(32, 200e6), 0, 0},
		"one replica":             {r1, 0, 0},
		"empty queues":            {queues, 0, 0},
		"the largest first":       {mixed, 32, 30*upstream.LargeBlock + 2<<20},
	} {
		if got := tt.workload.Catchup(); got.Streams != tt.streams || got.Burst != tt.burst {
			t.Errorf("%s: %d streams with %.0f bytes, want %d with %.0f", name, got.Streams, got.Burst, tt.streams, tt.burst)
		}
	}
}

// The longest acks and the times are those of real servers, from internal/lab/results/recovery.csv.
func TestReplacementCoversRealServers(t *testing.T) {
	for _, tt := range []struct {
		streams                    int
		stored                     units.Size
		megabytes, maxAck, seconds float64
	}{
		{32, 1500e6, 125, 3.78, 22.1},
		{32, 1500e6, 60, 5, 41.1},
		{4, 1000e6, 125, 0.07, 10.8},
		{4, 1000e6, 40, 2.93, 33.4},
	} {
		w := lightStreams(tt.streams, tt.stored)
		got := w.Replacement(separateVolumes(w, tt.megabytes))
		if got.Wait < tt.maxAck || math.Abs(math.Log(got.Seconds/tt.seconds)) > math.Log(1.5) {
			t.Errorf("%+v: a wait of %.2f s, and %.1f s in all", tt, got.Wait, got.Seconds)
		}
	}
}

func TestSlowestSideSetsTheTimeOfAReplacement(t *testing.T) {
	w := lightStreams(4, 100e9)
	for name, tt := range map[string]struct {
		volumes CatchupVolumes
		seconds float64
	}{
		"slow reads":    {CatchupVolumes{Reads: 50e6, Writes: 700e6}, 2000},
		"slow writes":   {CatchupVolumes{Reads: 700e6, Writes: 50e6}, 2000},
		"half is spare": {CatchupVolumes{Reads: 100e6, Writes: 100e6, Utilization: 0.5}, 2000},
		"a pool":        {CatchupVolumes{Reads: 100e6, Writes: 100e6, Shared: true}, 2000},
		"none is spare": {CatchupVolumes{Reads: 100e6, Writes: 100e6, Utilization: 1}, 0},
	} {
		got := w.Replacement(tt.volumes)
		if math.Abs(got.Seconds-tt.seconds) > 5 || got.Never != (tt.seconds == 0) {
			t.Errorf("%s: %+v, want %v s", name, got, tt.seconds)
		}
	}
}

// Before 2.15, a stream with sync always waits for an fsync after each message that it copies.
func TestReplacementWaitsForTheFsyncsOfTheVolume(t *testing.T) {
	w := Workload{
		Server:  Server{SyncInterval: SyncAlways, FsyncPerMessage: true},
		Streams: []StreamGroup{{Count: 1, Replicas: 3, Rate: 25, Size: 1 << 10, Stored: 100e6}},
	}
	messages := w.Catchup().Messages
	for fsync, spareFsyncs := range map[float64]float64{0.001: 975, 0.008: 100} {
		want := rejoinSeconds + messages/spareFsyncs
		if got := w.LeastReplacementSeconds(fsync); math.Abs(got-want) > 1e-6*want {
			t.Errorf("with fsyncs of %v s: %v s, want %v", fsync, got, want)
		}
	}
}
