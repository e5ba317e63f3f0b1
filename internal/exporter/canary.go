package exporter

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"storebench/internal/engine/watch"
	"storebench/results/measure"
)

// canary is what was seen of the volume.
type canary struct {
	config  watch.Canary
	machine *machine
	speaker *speaker

	fsync, write    prometheus.Histogram
	stalls, stalled prometheus.Counter
	errors          *prometheus.CounterVec
	// Those without labels have a series only when something is known.
	info, paused, free, size, inodes *prometheus.GaugeVec

	mu    sync.Mutex
	last  time.Time // when the last durable write ended; the beginning before the first
	wrote bool
	full  bool
	fault error  // since the last turn that did not fail
	told  string // the fault that was told last
}

// buckets are those of the classic histograms in seconds: around what is judged elsewhere
// (10 ms for a flush, 2 s for a stall, 4 s for an election, 10 s for the quorum).
var buckets = []float64{.0001, .0002, .0005, .001, .002, .005, .01, .02, .05, .1, .2, .5, 1, 2, 4, 10, 30, 60, 120, 300}

// histogram is a classic one, and a native one where the scraper asks for it.
func histogram(name, help string) prometheus.Histogram {
	return prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: name, Help: help, Buckets: buckets,
		NativeHistogramBucketFactor: 1.1, NativeHistogramMaxBucketNumber: 160, NativeHistogramMinResetDuration: time.Hour,
	})
}

func counter(name, help string, labels ...string) *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
}

func gauge(name, help string, labels ...string) *prometheus.GaugeVec {
	return prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, labels)
}

func newCanary(registry prometheus.Registerer, config watch.Canary, m *machine, s *speaker) *canary {
	c := &canary{
		config: config, machine: m, speaker: s, last: time.Now(),
		fsync:   histogram("storebench_canary_fsync_seconds", "How long the fsync of a small write took."),
		write:   histogram("storebench_canary_write_seconds", "How long a small durable write took: open, write and fsync."),
		stalls:  counter("storebench_canary_stalls_total", "Durable writes that took half a second or longer.").WithLabelValues(),
		stalled: counter("storebench_canary_stalled_seconds_total", "How long those took in all.").WithLabelValues(),
		errors:  counter("storebench_canary_errors_total", "Turns that failed, by reason. The canary begins anew after each.", "reason"),
		info:    gauge("storebench_volume_info", "What the volume is, always 1.", "file_system", "device", "mount_point"),
		paused:  gauge("storebench_canary_paused", "1 while nothing is written, as the volume has no more room than the reserve."),
		free:    gauge("storebench_volume_available_bytes", "Free space of the volume without root's reserve."),
		size:    gauge("storebench_volume_size_bytes", "Size of the volume."),
		inodes:  gauge("storebench_volume_available_inodes", "How many more files fit. There is no series where the file system has no fixed number."),
	}
	for _, reason := range watch.FaultReasons {
		c.errors.WithLabelValues(reason) // so that the first one is seen as an increase
	}
	every := gauge("storebench_canary_interval_seconds", "From one write to the next while the volume answers.")
	every.WithLabelValues().Set(config.Every.Seconds())
	registry.MustRegister(every, c.fsync, c.write, c.stalls, c.stalled, c.errors, c.info, c.paused, c.free, c.size, c.inodes,
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "storebench_canary_age_seconds", Help: "How long ago the last durable write ended. It grows while the volume hangs.",
		}, func() float64 { return c.age().Seconds() }))
	return c
}

// beat takes what the canary saw at a turn.
func (c *canary) beat(b watch.Beat) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if b.Removed != "" {
		c.speaker.say("%s", b.Removed)
	}
	if v := b.Volume; v != nil {
		c.info.Reset()
		c.info.WithLabelValues(v.FileSystem, v.Device.Name, v.MountPoint).Set(1)
		c.machine.follow(v.Device.Name)
	}
	if b.Fault != nil {
		c.fault = b.Fault
		c.errors.WithLabelValues(watch.FaultReason(b.Fault)).Inc()
		c.speaker.change(&c.told, c.config.Dir, b.Fault)
	}
	if b.Free == nil {
		return
	}
	c.free.WithLabelValues().Set(float64(b.Free.Bytes))
	c.size.WithLabelValues().Set(float64(b.Free.Size))
	if b.Free.InodesKnown {
		c.inodes.WithLabelValues().Set(float64(b.Free.Inodes))
	}
	c.full, c.fault = b.Wrote == nil, nil
	c.paused.WithLabelValues().Set(oneIf(c.full))
	if b.Wrote != nil {
		c.took(*b.Wrote)
	}
}

func (c *canary) took(w watch.Write) {
	c.last, c.wrote, c.told = time.Now(), true, ""
	c.fsync.Observe(w.Fsync)
	c.write.Observe(w.Total)
	if w.Total >= measure.StallSeconds {
		c.stalls.Inc()
		c.stalled.Add(w.Total)
	}
}

func oneIf(is bool) float64 {
	if is {
		return 1
	}
	return 0
}

func (c *canary) age() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.last)
}

// ready says why the volume cannot be relied on; nil where it can.
func (c *canary) ready() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	since := time.Since(c.last)
	switch {
	case c.fault != nil:
		return c.fault
	case c.full:
		return errors.New("the volume is full up to the reserve, so nothing is written")
	case since > Unready+c.config.Every:
		return fmt.Errorf("no durable write ended for %v", since.Round(time.Second))
	case !c.wrote:
		return errors.New("no durable write ended yet")
	}
	return nil
}

// tellReadiness tells when the volume does not answer any more, and when it does again.
func (c *canary) tellReadiness(ctx context.Context) error {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	was := true
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		err := c.ready()
		switch is := err == nil; {
		case is && !was:
			c.speaker.say("%s: durable writes end again", c.config.Dir)
			was = true
		case !is && was && c.age() > Unready:
			c.speaker.say("%s: %v", c.config.Dir, err)
			was = false
		}
	}
}
