package exporter

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"storebench/results/measure"
)

// hostCollector exports the kernel's device, pressure and CPU quota counters. It samples them on each
// scrape, without touching the volume.
type hostCollector struct {
	busy, pressure, throttled *prometheus.CounterVec

	mu      sync.Mutex
	device  string
	sampler *measure.ContextSampler
}

func newHostCollector(registry prometheus.Registerer) *hostCollector {
	h := &hostCollector{
		busy:      newCounter("storebench_device_busy_seconds_total", "Time the volume's device had I/O in flight.", "device"),
		pressure:  newCounter("storebench_pressure_seconds_total", "Time in which some or all tasks on the host were stalled on a resource (PSI).", "resource", "tasks"),
		throttled: newCounter("storebench_cpu_throttled_seconds_total", "Time this container was throttled by its CPU quota."),
		sampler:   measure.StartContext(nil),
	}
	registry.MustRegister(h.busy, h.pressure, h.throttled)
	return h
}

// setDevice selects the device to sample. An empty name is ignored.
func (h *hostCollector) setDevice(device string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if device == "" || device == h.device {
		return
	}
	h.device, h.sampler = device, measure.StartContext([]string{device})
	h.busy.Reset()
}

// sample adds the activity since the previous call.
func (h *hostCollector) sample() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.add(h.sampler.Lap())
}

// add converts the fractions in activity to seconds and adds them to the counters. Values that the host lacks get no series.
func (h *hostCollector) add(activity measure.Context, elapsed time.Duration) {
	add := func(c *prometheus.CounterVec, fraction float64, labels ...string) {
		c.WithLabelValues(labels...).Add(fraction * elapsed.Seconds())
	}
	if activity.Device != nil {
		add(h.busy, activity.Device.Busy, h.device)
	}
	if p := activity.Pressure; p != nil {
		add(h.pressure, p.CPU, "cpu", "some")
		add(h.pressure, p.Memory, "memory", "some")
		add(h.pressure, p.IO, "io", "some")
		add(h.pressure, p.IOFull, "io", "full")
	}
	if activity.CPU != nil {
		add(h.throttled, activity.CPU.Throttled)
	}
}
