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
	e := &logCollector{file: file, log: log, last: time.Now()}
	e.lines = newCounter("storebench_log_lines_total", "Lines of the nats-server log by type of message.", "kind")
	for _, kind := range serverlog.Kinds() {
		e.lines.WithLabelValues(string(kind)) // start at 0, so that the first event is an increase
	}
	registry.MustRegister(e.lines, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "storebench_log_age_seconds", Help: "How long ago the end of the log was reached. It grows while the log cannot be read.",
	}, func() float64 {
		e.mu.Lock()
		defer e.mu.Unlock()
		return time.Since(e.last).Seconds()
	}))
	return e
}

func (e *logCollector) count(lines map[string]int64) {
	for kind, n := range lines {
		e.lines.WithLabelValues(kind).Add(float64(n))
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.last, e.lastLogged = time.Now(), ""
}

func (e *logCollector) logError(err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.log.errorOnce(&e.lastLogged, e.file, err)
}
