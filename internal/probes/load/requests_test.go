package load

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// A request that waits for the only worker keeps the time at which it was due, counted from the start of the load.
func TestRequestsKeepTheirDueTimes(t *testing.T) {
	startLater := func() time.Time {
		time.Sleep(time.Second)
		return time.Now()
	}
	for name, tt := range map[string]struct {
		awaitStart func() time.Time
		want       []time.Duration
	}{
		"at once": {nil, []time.Duration{0, 100 * ms, 200 * ms}},
		"later":   {startLater, []time.Duration{1000 * ms, 1100 * ms, 1200 * ms}},
	} {
		synctest.Test(t, func(t *testing.T) {
			called := time.Now()
			var got []time.Duration
			cfg := Config{Workers: 1, Pacer: Open{Rate: 10}, Duration: 300 * ms, AwaitStart: tt.awaitStart}
			out, err := RunRequests(t.Context(), cfg, func(_ int64, due time.Time) error {
				got = append(got, due.Sub(called))
				time.Sleep(time.Second)
				return nil
			})
			if err != nil || out.Done != 3 || !slices.Equal(got, tt.want) {
				t.Errorf("%s: %d requests were due at %v, error %v; want %v", name, out.Done, got, err, tt.want)
			}
		})
	}
}
