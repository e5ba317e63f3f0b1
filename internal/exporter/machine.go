package exporter

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"storebench/results/measure"
)

// machine is what the kernel says of the volume's device and of this machine. It is asked
// when the metrics are, and none of it lies on the volume.
type machine struct {
	busy, pressure, throttled *prometheus.CounterVec

	mu      sync.Mutex
	device  string
	sampler *measure.ContextSampler
}

func newMachine(registry prometheus.Registerer) *machine {
	m := &machine{
		busy:      counter("storebench_device_busy_seconds_total", "How long the volume's device had a request under way.", "device"),
		pressure:  counter("storebench_pressure_seconds_total", "How long tasks of this machine waited for a resource (PSI): some of them, or all.", "resource", "tasks"),
		throttled: counter("storebench_cpu_throttled_seconds_total", "How long a CPU quota held this container back."),
		sampler:   measure.StartContext(nil),
	}
	registry.MustRegister(m.busy, m.pressure, m.throttled)
	return m
}

// follow names the volume's device; it is empty where none is known.
func (m *machine) follow(device string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if device == "" || device == m.device {
		return
	}
	m.device, m.sampler = device, measure.StartContext([]string{device})
	m.busy.Reset()
}

// look adds what happened since it was called last.
func (m *machine) look() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.add(m.sampler.Lap())
}

// add adds what happened in so long; what this machine does not show gets no series.
func (m *machine) add(happened measure.Context, took time.Duration) {
	add := func(c *prometheus.CounterVec, share float64, labels ...string) {
		c.WithLabelValues(labels...).Add(share * took.Seconds())
	}
	if happened.Device != nil {
		add(m.busy, happened.Device.Busy, m.device)
	}
	if p := happened.Pressure; p != nil {
		add(m.pressure, p.CPU, "cpu", "some")
		add(m.pressure, p.Memory, "memory", "some")
		add(m.pressure, p.IO, "io", "some")
		add(m.pressure, p.IOFull, "io", "full")
	}
	if happened.CPU != nil {
		add(m.throttled, happened.CPU.Throttled)
	}
}
