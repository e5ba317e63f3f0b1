package exporter

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"storebench/internal/nats/serverlog"
)

// logCollector counts the lines of a nats-server log by kind.
type logCollector struct {
	file  string
	log   *logger
	lines *prometheus.CounterVec

	mu         sync.Mutex
	last       time.Time // when the end of the log was reached
	lastLogged string
}

func newLogCollector(registry prometheus.Registerer, file string, log *logger) *logCollector {
	c := &logCollector{file: file, log: log, last: time.Now()}
	c.lines = newCounter("storebench_log_lines_total", "Lines of the nats-server log by kind.", "kind")
	for _, kind := range serverlog.Kinds() {
		c.lines.WithLabelValues(string(kind)) // start at 0, so that the first event is an increase
	}
	registry.MustRegister(c.lines, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "storebench_log_age_seconds", Help: "Time since the log was last read to its end. Grows while the log is unreadable.",
	}, func() float64 {
		c.mu.Lock()
		defer c.mu.Unlock()
		return time.Since(c.last).Seconds()
	}))
	return c
}

// count adds line counts by kind, and records that the log was read to its end.
func (c *logCollector) count(lines map[string]int64) {
	for kind, n := range lines {
		c.lines.WithLabelValues(kind).Add(float64(n))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last, c.lastLogged = time.Now(), ""
}

func (c *logCollector) logError(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.log.errorOnce(&c.lastLogged, c.file, err)
}
