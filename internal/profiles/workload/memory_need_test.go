package workload

import (
	"testing"
	"time"

	"storebench/internal/text/units"
)

// busyStreams returns R1 streams of unknown size with a rate of messages of 128 KiB.
func busyStreams(count int, rate float64) Workload {
	w := lightStreams(count, 0)
	w.Streams[0].Replicas = 1
	w.Streams[0].Rate = rate
	return w
}

func oneGroup(g StreamGroup) Workload { return Workload{Streams: []StreamGroup{g}} }

// The peaks are those of real servers, in MiB.
func TestMemoryRangeHasRealServers(t *testing.T) {
	old := lightStreams(32, 1100e6)
	old.Server.ReusesWriteBuffers = true
	eventBus := StreamGroup{Count: 1, Rate: 100, Size: 8 << 10, Replicas: 3, Config: StreamConfig{Retention: RetentionInterest, MaxBytes: 700 << 20}}
	tenStreams := StreamGroup{Count: 10, Rate: 100, Size: 8 << 10, Replicas: 3, Stored: 2e9}
	fortyStreams := StreamGroup{Count: 40, Rate: 200, Size: 8 << 10, Replicas: 3, Stored: 2e9}
	withIDs := StreamGroup{Count: 1, Rate: 2e6 / 120, Size: 128, Replicas: 1, MessageIDs: true}
	for name, tt := range map[string]struct {
		workload        Workload
		megabytes, peak float64
		hasGoMemLimit   bool
	}{
		"4 streams":                 {lightStreams(4, 1000e6), 125, 1663, false},
		"4 streams, limited":        {lightStreams(4, 1000e6), 125, 945, true},
		"4 streams on a slow disk":  {lightStreams(4, 1000e6), 40, 502, true},
		"10 streams within 1 GiB":   {oneGroup(tenStreams), 125, 961, true},
		"24 streams":                {lightStreams(24, 1125e6), 60, 2458, false},
		"32 streams":                {lightStreams(32, 1500e6), 125, 2970, false},
		"32 streams, limited":       {lightStreams(32, 1500e6), 125, 1263, true},
		"32 streams on a slow disk": {lightStreams(32, 1500e6), 60, 996, true},
		"32 large streams":          {lightStreams(32, 2800e6), 125, 1451, true},
		"40 streams":                {oneGroup(fortyStreams), 125, 2458, false},
		"the new server of 2.10.29": {old, 125, 488, true},
		"the leader of 2.10.29":     {old, 125, 1832, false},
		"publishes at 49 MB/s":      {busyStreams(8, 374), 125, 569, true},
		"publishes at 131 MB/s":     {busyStreams(8, 1000), 125, 1894, false},
		"the backlog of a queue":    {oneGroup(eventBus), 125, 1063, false},
		"two million message IDs":   {oneGroup(withIDs), 125, 391, true},
	} {
		need := tt.workload.MemoryNeed(tt.megabytes*1e6, tt.megabytes*1e6).Catchup
		low, high := need.Low.WithoutGoMemLimit, need.WithoutGoMemLimit
		if tt.hasGoMemLimit {
			low, high = need.Low.WithGoMemLimit, need.WithGoMemLimit
		}
		if peak := tt.peak * (1 << 20); peak < low || peak > high {
			t.Errorf("%s: %.0f MiB is not within %.0f to %.0f MiB", name, tt.peak, low/(1<<20), high/(1<<20))
		}
	}
}

// A real server had 70 MiB.
func TestSmallClusterNeedsLittleMemory(t *testing.T) {
	need := oneGroup(StreamGroup{Count: 1, Rate: 10_000, Size: 128, Replicas: 3}).MemoryNeed(125e6, 125e6).Steady
	if need.Low.WithGoMemLimit > 70<<20 || need.WithGoMemLimit < 70<<20 || need.WithGoMemLimit > 128<<20 {
		t.Errorf("a server needs %+v", need)
	}
}

func TestOldReleaseHasTheSameHighEnd(t *testing.T) {
	w := lightStreams(4, 8e9)
	newest := w.MemoryNeed(125e6, 125e6).Catchup
	w.Server.ReusesWriteBuffers = true
	if old := w.MemoryNeed(125e6, 125e6).Catchup; old.MemoryLimits != newest.MemoryLimits {
		t.Errorf("an old release needs %+v, and the newest %+v", old, newest)
	}
}

func TestWhichStreamsHaveMessageIDs(t *testing.T) {
	for name, tt := range map[string]struct {
		declared bool
		window   time.Duration
		ids      float64
	}{
		"by default":       {},
		"a short window":   {window: 30 * time.Second},
		"a long window":    {window: time.Hour, ids: 360_000},
		"declared":         {declared: true, ids: 12_000},
		"declared, in 1 s": {declared: true, window: time.Second, ids: 100},
	} {
		g := StreamGroup{Count: 2, Rate: 100, MessageIDs: tt.declared, Config: StreamConfig{DuplicateWindow: units.Duration(tt.window)}}
		if got := g.MessageIDMemory(); got != 160*tt.ids {
			t.Errorf("%s: %.0f bytes, want those of %.0f IDs", name, got, tt.ids)
		}
	}
}

func TestQueueWithoutLimitsNeedsNoLess(t *testing.T) {
	queue := StreamGroup{Count: 2, Rate: 200, Size: 1 << 10, Replicas: 3, Config: StreamConfig{Retention: RetentionInterest}}
	unlimited := oneGroup(queue).MemoryNeed(125e6, 125e6).Catchup
	queue.Config.MaxBytes = 2 << 30
	if limited := oneGroup(queue).MemoryNeed(125e6, 125e6).Catchup; unlimited.WithGoMemLimit < 0.99*limited.WithGoMemLimit {
		t.Errorf("%+v without a limit, and %+v with one", unlimited, limited)
	}
}
