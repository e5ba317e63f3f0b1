package workload

import (
	"math"
	"testing"
	"time"

	"storebench/internal/text/units"
)

// The stream holds 3 GiB at 2,000 msg/s, which is less than an hour of its messages, as after a capture at peak time.
func TestStoredSizeFollowsTheRate(t *testing.T) {
	const hour = units.Duration(time.Hour)
	for name, tt := range map[string]struct {
		config StreamConfig
		rate   float64
		want   units.Size
	}{
		"no limit":                     {StreamConfig{}, 6000, 3 * gib},
		"max_bytes":                    {StreamConfig{MaxBytes: 6 * gib}, 6000, 3 * gib},
		"max_age":                      {StreamConfig{MaxAge: hour}, 6000, 9 * gib},
		"max_age at a lower rate":      {StreamConfig{MaxAge: hour}, 1000, 3 * gib / 2},
		"max_age at the same rate":     {StreamConfig{MaxAge: hour, MaxBytes: 6 * gib}, 2000, 3 * gib},
		"max_age below max_bytes":      {StreamConfig{MaxAge: hour, MaxBytes: 6 * gib}, 3000, 9 * gib / 2},
		"max_age up to max_bytes":      {StreamConfig{MaxAge: hour, MaxBytes: 6 * gib}, 6000, 6 * gib},
		"max_age up to a high ceiling": {StreamConfig{MaxAge: hour, MaxBytes: 10 * gib}, 20_000, 10 * gib},
		"full at max_bytes":            {StreamConfig{MaxAge: hour, MaxBytes: 3 * gib}, 6000, 3 * gib},
		"still full at a lower rate":   {StreamConfig{MaxAge: hour, MaxBytes: 3 * gib}, 1000, 3 * gib},
	} {
		w := Workload{Streams: []StreamGroup{{Count: 1, Replicas: 3, Rate: 2000, Size: 1 << 10, Stored: 3 * gib, Config: tt.config}}}
		scaled := w.At(Scenario{Rate: tt.rate / 2000})
		w.SetRate(tt.rate)
		got := w.Streams[0].Stored
		if math.Abs(float64(got)/float64(tt.want)-1) > 1e-6 || scaled.Streams[0].Stored != got {
			t.Errorf("%s: %v with SetRate and %v with At, want %v", name, got, scaled.Streams[0].Stored, tt.want)
		}
	}
}
