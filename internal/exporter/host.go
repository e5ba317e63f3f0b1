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
	m := &hostCollector{
		busy:      newCounter("storebench_device_busy_seconds_total", "How long the volume's device had a request under way.", "device"),
		pressure:  newCounter("storebench_pressure_seconds_total", "How long tasks of this machine waited for a resource (PSI): some of them, or all.", "resource", "tasks"),
		throttled: newCounter("storebench_cpu_throttled_seconds_total", "How long a CPU quota held this container back."),
		sampler:   measure.StartContext(nil),
	}
	registry.MustRegister(m.busy, m.pressure, m.throttled)
	return m
}

// setDevice selects the device to sample. An empty name is ignored.
func (m *hostCollector) setDevice(device string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if device == "" || device == m.device {
		return
	}
	m.device, m.sampler = device, measure.StartContext([]string{device})
	m.busy.Reset()
}

// sample adds the activity since the previous call.
func (m *hostCollector) sample() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.add(m.sampler.Lap())
}

// add converts the shares in activity to seconds. Values that the host lacks get no series.
func (m *hostCollector) add(activity measure.Context, elapsed time.Duration) {
	add := func(c *prometheus.CounterVec, share float64, labels ...string) {
		c.WithLabelValues(labels...).Add(share * elapsed.Seconds())
	}
	if activity.Device != nil {
		add(m.busy, activity.Device.Busy, m.device)
	}
	if p := activity.Pressure; p != nil {
		add(m.pressure, p.CPU, "cpu", "some")
		add(m.pressure, p.Memory, "memory", "some")
		add(m.pressure, p.IO, "io", "some")
		add(m.pressure, p.IOFull, "io", "full")
	}
	if activity.CPU != nil {
		add(m.throttled, activity.CPU.Throttled)
	}
}
