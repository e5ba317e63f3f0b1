package emulator

import (
	"testing"
	"time"

	"storebench/internal/profiles/workload"
)

// startedCatchup returns a catch-up of an idle emulator that has run for some time.
func startedCatchup(t *testing.T, g group, elapsed time.Duration) *catchup {
	t.Helper()
	e := openIdle(t, workload.Workload{Streams: []group{g}})
	return &catchup{Emulator: e, start: time.Now().Add(-elapsed)}
}

func TestStreamsAreSentWhileTheLoadIsBehind(t *testing.T) {
	c := startedCatchup(t, group{Count: 1, Rate: 100, Size: 128, Replicas: 1}, 0)
	for name, tt := range map[string]struct {
		elapsed, backlog time.Duration
		loads            int
		want             bool
	}{
		"at first":                {time.Second, 0, 100, true},
		"with too few loads":      {5 * time.Second, 0, 2, true},
		"with enough of both":     {5 * time.Second, 0, 3, false},
		"with a backlog":          {5 * time.Second, time.Second, 3, true},
		"after the longest time":  {maxCatchupTime, time.Second, 1, false},
		"before the first anyway": {maxCatchupTime, 0, 0, true},
	} {
		c.start = time.Now().Add(-tt.elapsed)
		c.Emulator.start = time.Now().Add(time.Hour) // no message is due
		if tt.backlog > 0 {
			c.Emulator.start = time.Now().Add(-tt.backlog)
		}
		if got := c.goesOn(tt.loads); got != tt.want {
			t.Errorf("%s: %t, want %t", name, got, tt.want)
		}
	}
}

func TestOnlyAQuietFullStreamGetsAColdBlock(t *testing.T) {
	queue := group{Count: 1, Rate: 10, Size: 128, Replicas: 1, Config: workload.StreamConfig{Retention: workload.RetentionInterest}}
	for name, tt := range map[string]struct {
		streams group
		loads   bool
	}{
		"a full stream": {group{Count: 1, Rate: 10, Size: 128, Replicas: 1}, true},
		"a queue":       {queue, false},
	} {
		c := startedCatchup(t, tt.streams, time.Second)
		sample, err := c.openBlockSample("catchup", blockSampleSpec{coldBlocks: 1, messagesPerBlock: 4, blockBytes: 4 * catchupMessages.RecordSize()}, catchupMessages)
		if err != nil {
			t.Fatal(err)
		}
		c.sent = sample
		if err := sample.fill(t.Context(), newPrefiller(0)); err != nil {
			t.Fatal(err)
		}
		c.ownBlock = <-sample.cold
		c.lacksColdLoad.Store(true)
		if err := c.loadColdBlock(c.streams[0]); err != nil || c.lacksColdLoad.Load() == tt.loads {
			t.Errorf("%s: %v, and the block is still cold: %t", name, err, c.lacksColdLoad.Load())
		}
	}
}
