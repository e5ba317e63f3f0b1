package workload

import (
	"math"
	"testing"
	"time"

	"storebench/internal/units"
)

// The streams store 100 kB/s, which fill 1 GB in 10,000 s.
func TestFileStoreUse(t *testing.T) {
	const hour = units.Duration(time.Hour)
	for name, tt := range map[string]struct {
		config   StreamConfig
		want     FileStoreUse
		outgrows bool
	}{
		"fits":      {StreamConfig{MaxAge: hour}, FileStoreUse{Full: 360e6}, false},
		"outgrows":  {StreamConfig{MaxAge: 10 * hour}, FileStoreUse{Full: 3600e6, FillSeconds: 10_000}, true},
		"no limits": {StreamConfig{}, FileStoreUse{FillSeconds: 10_000}, false},
		"exact fit": {StreamConfig{MaxBytes: 500e6}, FileStoreUse{Reserved: 1e9, Full: 1e9}, false},
		"reserves":  {StreamConfig{MaxBytes: 600e6, MaxAge: hour}, FileStoreUse{Reserved: 1200e6, Full: 360e6}, true},
		"queue": {
			StreamConfig{Retention: RetentionWorkQueue, MaxAge: 10 * hour},
			FileStoreUse{Full: 3600e6, Backlog: 3600e6, FillSeconds: 10_000}, true,
		},
	} {
		w := Workload{Server: Server{MaxFileStore: 1e9}, Streams: []StreamGroup{{
			Count: 2, Rate: 100, Size: 1000 - recordOverhead, Replicas: 3, Config: tt.config, Consumers: []ConsumerGroup{{Count: 2}},
		}}}
		got := w.FileStoreUse()
		got.FillSeconds = math.Round(got.FillSeconds)
		if got != tt.want || w.OutgrowsFileStore() != tt.outgrows {
			t.Errorf("%s: got %+v and outgrows=%v, want %+v and %v", name, got, w.OutgrowsFileStore(), tt.want, tt.outgrows)
		}
		w.Server.MaxFileStore = 0
		if w.OutgrowsFileStore() || w.FileStoreUse().FillSeconds > 0 {
			t.Errorf("%s: the streams outgrow a max_file_store that is not set", name)
		}
	}
}
