package workload

import (
	"math"
	"testing"

	"storebench/internal/text/units"
	"storebench/internal/upstream"
)

// largeStreams returns full streams of 10 GB each, with a total rate of messages of 8 KiB.
func largeStreams(count int, rate float64) StreamGroup {
	return StreamGroup{Count: count, Rate: rate, Size: 8 << 10, Replicas: 3, Stored: units.Size(count) * 10e9}
}

func queuesWithBacklog(count int, rate float64) StreamGroup {
	g := largeStreams(count, rate)
	g.Config.Retention = RetentionWorkQueue
	g.Consumers = []ConsumerGroup{{Count: count}}
	return g
}

func largeBuckets(count int, rate float64) StreamGroup {
	return StreamGroup{Count: count, Rate: rate, Size: 8 << 10, Replicas: 3, Keys: count * 4000, Config: StreamConfig{MaxMsgsPerSubject: 1}}
}

func withSemaphore(size int, groups ...StreamGroup) Workload {
	return Workload{Server: Server{Semaphore: size}, Streams: groups}
}

func TestWaitFollowsTheKindOfStream(t *testing.T) {
	const (
		commit       = 64e6
		largeBlocks  = 32 * upstream.LargeBlock
		mediumBlocks = 32 * upstream.MediumBlock
	)
	almostIdle := StreamGroup{Count: 32, Rate: 0.01, Size: 1 << 10, Replicas: 3, Stored: 8e9}
	ofUnknownSize := almostIdle
	ofUnknownSize.Stored = 0
	for name, tt := range map[string]struct {
		workload Workload
		bytes    float64
	}{
		"full streams":                     {oneGroup(largeStreams(32, 64)), 1.5*largeBlocks + commit},
		"almost idle streams":              {oneGroup(almostIdle), commit},
		"such streams of unknown size":     {oneGroup(ofUnknownSize), 1.5*largeBlocks + commit},
		"queues":                           {oneGroup(queuesWithBacklog(32, 64)), commit},
		"buckets":                          {oneGroup(largeBuckets(32, 64)), 2*mediumBlocks + commit},
		"buckets without puts":             {oneGroup(largeBuckets(32, 0)), commit},
		"queues, semaphore of 4":           {withSemaphore(4, queuesWithBacklog(32, 64)), 0.875*mediumBlocks + commit},
		"full streams, semaphore of 4":     {withSemaphore(4, largeStreams(32, 64)), 2.375*largeBlocks + commit},
		"a semaphore for all that is sent": {withSemaphore(32, largeStreams(100, 64)), 1.5*largeBlocks + commit},
		"nothing to read":                  {lightStreams(32, 200e6), 0},
	} {
		if got := tt.workload.CatchupWaits(0).Turns.Work; got != tt.bytes {
			t.Errorf("%s: a publish waits for %.0f bytes, want %.0f", name, got, tt.bytes)
		}
	}
}

// The acks are the slowest of real servers, in seconds.
func TestWaitRangeHasRealServers(t *testing.T) {
	mixed := []StreamGroup{largeStreams(16, 128), queuesWithBacklog(8, 64), largeBuckets(8, 64)}
	for name, tt := range map[string]struct {
		workload          Workload
		megabytes, maxAck float64
	}{
		"10 streams":            {oneGroup(largeStreams(10, 100)), 125, 0.8},
		"32 streams":            {lightStreams(32, 1500e6), 125, 2.7},
		"40 streams":            {oneGroup(largeStreams(40, 200)), 125, 3.5},
		"24 streams, timeouts":  {lightStreams(24, 1125e6), 60, 5},
		"24 queues":             {oneGroup(queuesWithBacklog(24, 96)), 60, 0.73},
		"mixed":                 {withSemaphore(4096, mixed...), 60, 5.2},
		"mixed, semaphore of 4": {withSemaphore(4, mixed...), 60, 5.7},
	} {
		got := tt.workload.Replacement(separateVolumes(tt.workload, tt.megabytes))
		if tt.maxAck < got.LowWait || tt.maxAck > got.Wait || got.Wait > waitScatter*got.LowWait*1.001 {
			t.Errorf("%s: %.2f to %.2f s, want a range of a factor %d around %v s", name, got.LowWait, got.Wait, waitScatter, tt.maxAck)
		}
	}
}

func TestWaitThatStartsElectionsTimesOut(t *testing.T) {
	for high, want := range map[float64]float64{0: 0, 8: 2, 11: 2.75, 12: 5, 19: 5, 40: 10} {
		if got := LowEndOfTurns(high); got != want {
			t.Errorf("a wait of up to %v s has a low end of %v s, want %v s", high, got, want)
		}
	}
	w := lightStreams(32, 1500e6)
	if got := w.Replacement(separateVolumes(w, 35)); got.LowWait != AckTimeout.Seconds() {
		t.Errorf("32 streams on 35 MB/s wait %.2f to %.2f s, want a timeout at the low end", got.LowWait, got.Wait)
	}
}

func TestBusyStreamFallsBehind(t *testing.T) {
	const timeout = 5 // seconds
	busy := func(megabytes float64) StreamGroup { return largeStreams(1, megabytes*1e6/(8<<10)) }
	smallStreams := largeStreams(31, 3)
	smallStreams.Stored = 31 * 10e6
	for name, tt := range map[string]struct {
		workload          Workload
		megabytes         float64
		mayFall, mustFall bool
	}{
		"25 MB/s beside 31 streams": {withSemaphore(0, busy(25), largeStreams(31, 3)), 125, true, true},
		"5 MB/s beside 31 streams":  {withSemaphore(0, busy(5), largeStreams(31, 3)), 60, true, true},
		"5 MB/s beside 15 streams":  {withSemaphore(0, busy(5), largeStreams(15, 3)), 60, true, false},
		"1 MB/s beside 15 streams":  {withSemaphore(0, busy(1), largeStreams(15, 3)), 60, false, false},
		"25 MB/s beside small ones": {withSemaphore(0, busy(25), smallStreams), 125, false, false},
	} {
		got := tt.workload.Replacement(separateVolumes(tt.workload, tt.megabytes))
		if (got.FallsBehind() && got.Wait > timeout) != tt.mayFall || got.LowWait > timeout != tt.mustFall {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestRateForAWaitGivesThatWait(t *testing.T) {
	for _, w := range []Workload{lightStreams(32, 8e9), withSemaphore(0, largeStreams(1, 3000), largeStreams(31, 3))} {
		load := w.Demand().Throughput()
		rate := w.CatchupWaits(load).RateFor(2)
		if got := w.Replacement(separateVolumes(w, rate/1e6)).Wait; math.Abs(got-2) > 1e-6 {
			t.Errorf("a publish waits %v s on %.0f bytes/s, want 2 s", got, rate)
		}
	}
}
