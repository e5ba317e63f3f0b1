package emulator

import (
	"testing"
	"time"
)

func TestSuspicion(t *testing.T) {
	for name, tt := range map[string]struct {
		total ioCounts
		pause time.Duration
		want  bool
	}{
		"250% of the IOPS":          {total: ioCounts{seconds: 8, deviceBusySeconds: 8, deviceWrites: 4000, stateWrites: 10_000}, want: true},
		"the same, too early":       {total: ioCounts{seconds: 7, deviceBusySeconds: 7, deviceWrites: 3500, stateWrites: 8750}},
		"near the threshold":        {total: ioCounts{seconds: 8, deviceBusySeconds: 8, deviceWrites: 4000, stateWrites: 6400}},
		"XFS merges the writes":     {total: ioCounts{seconds: 8, deviceBusySeconds: 1, deviceWrites: 200, stateWrites: 10_000}},
		"no device":                 {total: ioCounts{seconds: 8, stateWrites: 10_000}},
		"a block write of 3 s":      {total: ioCounts{seconds: 8}, pause: 3 * time.Second, want: true},
		"a block write that warns":  {total: ioCounts{seconds: 8}, pause: 2 * time.Second},
		"a long pause at the start": {total: ioCounts{seconds: 4}, pause: 3 * time.Second},
	} {
		var s suspicion
		s.observe(tt.pause)
		s.observe(0)
		if got := s.holds(tt.total); got != tt.want {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
}
