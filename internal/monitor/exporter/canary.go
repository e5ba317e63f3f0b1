package exporter

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"storebench/internal/monitor/watch"
	"storebench/results/measure"
)

// canary holds the metrics and readiness of the canary writes.
type canary struct {
	config watch.Canary
	host   *hostCollector
	log    *logger

	fsync, write         prometheus.Histogram
	stalls, stallSeconds prometheus.Counter
	errors               *prometheus.CounterVec
	// These are vectors so that they have no series until a value is known.
	info, paused, free, size, inodes *prometheus.GaugeVec

	mu         sync.Mutex
	lastWrite  time.Time // the end of the last durable write, or the start time
	wrote      bool      // at least one write has completed
	full       bool      // paused for lack of free space
	writeErr   error     // cleared by the next successful write
	lastLogged string
}

// buckets are the bounds of the classic histograms in seconds. They include the usual thresholds: 10 ms
// for fsync, 2 s for a stall, 4 s for an election and 10 s for the quorum.
var buckets = []float64{.0001, .0002, .0005, .001, .002, .005, .01, .02, .05, .1, .2, .5, 1, 2, 4, 10, 30, 60, 120, 300}

// newHistogram returns a classic histogram that is also native for scrapers that support it.
func newHistogram(name, help string) prometheus.Histogram {
	return prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: name, Help: help, Buckets: buckets,
		NativeHistogramBucketFactor: 1.1, NativeHistogramMaxBucketNumber: 160, NativeHistogramMinResetDuration: time.Hour,
	})
}

func newCounter(name, help string, labels ...string) *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
}

func newGauge(name, help string, labels ...string) *prometheus.GaugeVec {
	return prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, labels)
}

func newCanary(registry prometheus.Registerer, config watch.Canary, host *hostCollector, log *logger) *canary {
	c := &canary{
		config: config, host: host, log: log, lastWrite: time.Now(),
		fsync:        newHistogram("storebench_canary_fsync_seconds", "Latency of the canary's fsync."),
		write:        newHistogram("storebench_canary_write_seconds", "Latency of a canary write, including open and fsync."),
		stalls:       newCounter("storebench_canary_stalls_total", "Canary writes that took 0.5 s or longer.").WithLabelValues(),
		stallSeconds: newCounter("storebench_canary_stalled_seconds_total", "Total duration of canary writes that took 0.5 s or longer.").WithLabelValues(),
		errors:       newCounter("storebench_canary_errors_total", "Canary failures by reason. The canary restarts after each.", "reason"),
		info:         newGauge("storebench_volume_info", "Metadata of the volume, always 1.", "file_system", "device", "mount_point"),
		paused:       newGauge("storebench_canary_paused", "1 while the canary is paused because free space is at or below the reserve."),
		free:         newGauge("storebench_volume_available_bytes", "Free space available to non-root users."),
		size:         newGauge("storebench_volume_size_bytes", "Size of the volume."),
		inodes:       newGauge("storebench_volume_available_inodes", "Free inodes. Absent if the file system has no inode limit."),
	}
	for _, reason := range watch.ErrorLabels {
		c.errors.WithLabelValues(reason) // start at 0, so that the first event is an increase
	}
	interval := newGauge("storebench_canary_interval_seconds", "Configured interval between canary writes.")
	interval.WithLabelValues().Set(config.Interval.Seconds())
	registry.MustRegister(interval, c.fsync, c.write, c.stalls, c.stallSeconds, c.errors, c.info, c.paused, c.free, c.size, c.inodes,
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "storebench_canary_age_seconds", Help: "Time since the last canary write completed. Grows during an I/O hang.",
		}, func() float64 { return c.age().Seconds() }))
	return c
}

// observe records the result of one canary interval.
func (c *canary) observe(e watch.Event) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.Removed != "" {
		c.log.printf("%s", e.Removed)
	}
	if v := e.Volume; v != nil {
		c.info.Reset()
		c.info.WithLabelValues(v.FileSystem, v.Device.Name, v.MountPoint).Set(1)
		c.host.setDevice(v.Device.Name)
	}
	if e.Err != nil {
		c.writeErr = e.Err
		c.errors.WithLabelValues(watch.ErrorLabel(e.Err)).Inc()
		c.log.errorOnce(&c.lastLogged, c.config.Dir, e.Err)
	}
	if e.Free == nil {
		return
	}
	c.free.WithLabelValues().Set(float64(e.Free.Bytes))
	c.size.WithLabelValues().Set(float64(e.Free.Size))
	if e.Free.InodesKnown {
		c.inodes.WithLabelValues().Set(float64(e.Free.Inodes))
	}
	c.full, c.writeErr = e.Latency == nil, nil
	c.paused.WithLabelValues().Set(boolToFloat(c.full))
	if e.Latency != nil {
		c.observeWrite(*e.Latency)
	}
}

func (c *canary) observeWrite(w watch.WriteLatency) {
	c.lastWrite, c.wrote, c.lastLogged = time.Now(), true, ""
	c.fsync.Observe(w.Fsync)
	c.write.Observe(w.Total)
	if w.Total >= measure.StallSeconds {
		c.stalls.Inc()
		c.stallSeconds.Add(w.Total)
	}
}

func boolToFloat(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// age returns the time since the last durable write completed.
func (c *canary) age() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.lastWrite)
}

// ready returns nil if the volume is healthy, and otherwise the reason.
func (c *canary) ready() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	since := time.Since(c.lastWrite)
	switch {
	case c.writeErr != nil:
		return c.writeErr
	case c.full:
		return errors.New("the volume is full: writes are paused to keep the free space reserve")
	case since > unreadyTimeout+c.config.Interval:
		return fmt.Errorf("no durable write completed for %v", since.Round(time.Second))
	case !c.wrote:
		return errors.New("no durable write completed yet")
	}
	return nil
}

// logReadiness logs when the volume stops responding and when it recovers.
func (c *canary) logReadiness(ctx context.Context) error {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	wasReady := true
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		err := c.ready()
		switch ready := err == nil; {
		case ready && !wasReady:
			c.log.printf("%s: durable writes have recovered", c.config.Dir)
			wasReady = true
		case !ready && wasReady && c.age() > unreadyTimeout:
			c.log.printf("%s: %v", c.config.Dir, err)
			wasReady = false
		}
	}
}
