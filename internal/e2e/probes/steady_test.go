//go:build e2e && linux

package probes_test

import (
	"testing"
	"time"

	"storebench/internal/probes"
	"storebench/internal/profiles/metrics"
)

// No steady rate may exceed the limit of a device that has saved up 2 s of credit. The limits are so low that even a busy
// machine spends the credit at once.
func TestSavedCreditDoesNotCount(t *testing.T) {
	t.Parallel()
	const tolerance = 1.25 // credit accrues again while a busy machine keeps the probe waiting
	for metric, test := range map[metrics.Metric]struct {
		probe  probes.Probe
		fault  string
		length time.Duration
		limit  float64
	}{
		metrics.WriteIOPS:       {&probes.WriteIOPS{}, "iops 500 after 1000", 3 * time.Second, 500},
		metrics.WriteThroughput: {&probes.Throughput{}, "bandwidth 20MB/s on write after 40MB", 6 * time.Second, 20e6},
		metrics.ReadThroughput:  {&probes.Throughput{}, "bandwidth 20MB/s on read after 40MB", 6 * time.Second, 20e6},
	} {
		t.Run(string(metric), func(t *testing.T) {
			t.Parallel()
			env := newEnv(t, newVolume(t, test.fault).Path(), test.length)
			rate := run(t, test.probe, env).Readings(metric)[0]
			if *rate.Value > tolerance*test.limit || rate.Saturation == nil {
				t.Errorf("%.0f per second, %+v; want a steady rate of at most %.0f", *rate.Value, rate.Saturation, test.limit)
			}
		})
	}
}

// A slow period must have its share of the samples, although each of its fsyncs takes as long as three are apart.
func TestSlowPeriodsKeepTheirShareOfFsyncs(t *testing.T) {
	t.Parallel()
	env := newEnv(t, newVolume(t, "during 1s every 2s then flush 300ms").Path(), 6*time.Second)
	fsyncs := metric(t, run(t, newEmulation(newWorkload(syncDefault, 100)), env), metrics.FsyncUnderLoad).Latency
	if slow := fsyncs.CountAbove(0.25); fsyncs.Attempted() < 55 || slow < 20 {
		t.Errorf("%d of %d fsyncs were slow, want about half of 60", slow, fsyncs.Attempted())
	}
}
