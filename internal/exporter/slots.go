package exporter

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"storebench/internal/nats/monitor"
)

// How often the nats-server is asked, and how long it may take to answer: varz waits for
// locks that a slow volume holds.
const (
	askEvery = 10 * time.Second
	askWait  = 5 * time.Second
)

// slots are the waits for I/O slots that a nats-server tells of itself. They are its own
// counters, so that a restart of the server is seen as one.
type slots struct {
	server  *monitor.Server
	speaker *speaker

	mu   sync.Mutex
	last time.Time         // when the server answered
	wait *monitor.DiskWait // nil where it gave no answer, or its version does not tell
	told string
}

var (
	waits = prometheus.NewDesc("storebench_io_slot_waits_total",
		"Operations on files that had to wait for one of nats-server's I/O slots (max_concurrent_io).", nil, nil)
	waited = prometheus.NewDesc("storebench_io_slot_wait_seconds_total", "How long those waited in all.", nil, nil)
	silent = prometheus.NewDesc("storebench_monitor_age_seconds",
		"How long ago the nats-server answered at its monitoring port. It grows while the server hangs.", nil, nil)
)

func newSlots(registry prometheus.Registerer, server *monitor.Server, s *speaker) *slots {
	all := &slots{server: server, speaker: s, last: time.Now()}
	registry.MustRegister(all)
	return all
}

// Describe implements prometheus.Collector.
func (s *slots) Describe(all chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{waits, waited, silent} {
		all <- d
	}
}

// Collect implements prometheus.Collector.
func (s *slots) Collect(all chan<- prometheus.Metric) {
	s.mu.Lock()
	defer s.mu.Unlock()
	all <- prometheus.MustNewConstMetric(silent, prometheus.GaugeValue, time.Since(s.last).Seconds())
	if s.wait != nil {
		all <- prometheus.MustNewConstMetric(waits, prometheus.CounterValue, float64(s.wait.Waits))
		all <- prometheus.MustNewConstMetric(waited, prometheus.CounterValue, s.wait.Time.Seconds())
	}
}

// watch asks the server until ctx ends.
func (s *slots) watch(ctx context.Context) error {
	tick := time.NewTicker(askEvery)
	defer tick.Stop()
	for {
		s.ask(ctx)
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

func (s *slots) ask(ctx context.Context) {
	soon, cancel := context.WithTimeout(ctx, askWait)
	defer cancel()
	varz, err := s.server.Varz(soon)
	if ctx.Err() != nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.speaker.change(&s.told, "--monitor", err)
	s.wait = nil
	if err == nil {
		s.last, s.wait = time.Now(), varz.DiskWait
	}
}
