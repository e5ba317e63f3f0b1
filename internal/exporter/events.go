package exporter

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"storebench/internal/nats/serverlog"
)

// events are the lines that a nats-server logs, counted by what they tell.
type events struct {
	file    string
	speaker *speaker
	lines   *prometheus.CounterVec

	mu   sync.Mutex
	last time.Time // when the end of the log was reached
	told string
}

func newEvents(registry prometheus.Registerer, file string, s *speaker) *events {
	e := &events{file: file, speaker: s, last: time.Now()}
	e.lines = counter("storebench_log_lines_total", "Lines of nats-server's log by what they tell, as storebench logs names it; other is all else.", "kind")
	for _, kind := range serverlog.Kinds() {
		e.lines.WithLabelValues(string(kind)) // so that the first one is seen as an increase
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

func (e *events) count(lines map[string]int64) {
	for kind, n := range lines {
		e.lines.WithLabelValues(kind).Add(float64(n))
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.last, e.told = time.Now(), ""
}

func (e *events) failed(err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.speaker.change(&e.told, e.file, err)
}
