package exporter

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"storebench/internal/nats/monitor"
)

// Polling varz needs a timeout, because it waits for locks that a slow volume can hold.
const (
	pollInterval = 10 * time.Second
	pollTimeout  = 5 * time.Second
)

// semaphoreCollector exports the I/O semaphore waits from nats-server's varz. It passes the counters
// through, so a server restart appears as a counter reset.
type semaphoreCollector struct {
	server *monitor.Server
	log    *logger

	mu         sync.Mutex
	last       time.Time         // of the last response
	wait       *monitor.DiskWait // nil if the last poll failed or the server is too old
	lastLogged string
}

var (
	waitsDesc = prometheus.NewDesc("storebench_io_semaphore_waits_total",
		"File operations that waited for nats-server's I/O semaphore (max_concurrent_io).", nil, nil)
	waitSecondsDesc = prometheus.NewDesc("storebench_io_semaphore_wait_seconds_total", "Total time spent waiting for nats-server's I/O semaphore.", nil, nil)
	monitorAgeDesc  = prometheus.NewDesc("storebench_monitor_age_seconds",
		"Time since nats-server last responded on its monitoring port. Grows while the server hangs.", nil, nil)
)

func newSemaphoreCollector(registry prometheus.Registerer, server *monitor.Server, log *logger) *semaphoreCollector {
	c := &semaphoreCollector{server: server, log: log, last: time.Now()}
	registry.MustRegister(c)
	return c
}

// Describe implements prometheus.Collector.
func (s *semaphoreCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{waitsDesc, waitSecondsDesc, monitorAgeDesc} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (s *semaphoreCollector) Collect(ch chan<- prometheus.Metric) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ch <- prometheus.MustNewConstMetric(monitorAgeDesc, prometheus.GaugeValue, time.Since(s.last).Seconds())
	if s.wait != nil {
		ch <- prometheus.MustNewConstMetric(waitsDesc, prometheus.CounterValue, float64(s.wait.Waits))
		ch <- prometheus.MustNewConstMetric(waitSecondsDesc, prometheus.CounterValue, s.wait.Time.Seconds())
	}
}

// watch polls the server until ctx ends.
func (s *semaphoreCollector) watch(ctx context.Context) error {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		s.poll(ctx)
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

func (s *semaphoreCollector) poll(ctx context.Context) {
	pollCtx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	varz, err := s.server.Varz(pollCtx)
	if ctx.Err() != nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.log.errorOnce(&s.lastLogged, "--monitor", err)
	s.wait = nil
	if err == nil {
		s.last, s.wait = time.Now(), varz.DiskWait
	}
}
