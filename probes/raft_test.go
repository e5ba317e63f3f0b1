package probes

import (
	"context"
	"errors"
	"testing"
	"time"

	"storebench/internal/load"
	"storebench/results/measure"
)

// Ticks that pass during a slow or failed request still count as samples.
func TestLagCountsMissedTicks(t *testing.T) {
	stopped, stop := context.WithCancel(t.Context())
	stop()
	failed := lagResult{err: errors.New("no response")}
	tests := []struct {
		name                string
		ctx                 context.Context
		result              lagResult
		missed              []float64
		inFlight            float64
		lag                 float64
		samples, unanswered int
	}{
		{"immediate response", t.Context(), lagResult{lagSample: lagSample{lag: 3}}, nil, 900, 5, 101, 0},
		{"slow response with a high lag", t.Context(), lagResult{lagSample: lagSample{lag: 700}}, []float64{1, 2}, 0, 700, 103, 0},
		{"slow response with many publishes in flight", t.Context(), lagResult{lagSample: lagSample{lag: 3}}, []float64{100, 200, 300}, 0, 200, 104, 0},
		{"failed", t.Context(), failed, []float64{100}, 200, 100, 100, 2},
		{"stopped", stopped, failed, []float64{100, 200}, 300, 100, 100, 2},
		{"stopped without missed ticks", stopped, failed, nil, 300, 5, 100, 0},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			w := &lagMonitor{}
			for range 100 {
				w.add(t.Context(), lagResult{lagSample: lagSample{lag: 5}}, nil, 0)
			}
			w.add(test.ctx, test.result, test.missed, test.inFlight)
			if len(w.samples) != test.samples || len(w.unanswered) != test.unanswered {
				t.Errorf("%d samples and %d unanswered, want %d and %d", len(w.samples), len(w.unanswered), test.samples, test.unanswered)
			}
			m := w.measurements(time.Now(), load.Outcome{}, measure.Context{})[0]
			if got := *m.Rounds[0].Value; m.Metric != "lag" || got != test.lag {
				t.Errorf("%s is %v, want a lag of %v", m.Metric, got, test.lag)
			}
			if warned := len(m.Warnings) > 0; warned != (test.unanswered > 0) {
				t.Errorf("warnings = %q, want some only if a sample is unanswered", m.Warnings)
			}
		})
	}
	w := &lagMonitor{unanswered: []float64{900}}
	if all := w.measurements(time.Now(), load.Outcome{}, measure.Context{}); len(all) != 1 || *all[0].Rounds[0].Value != 900 {
		t.Errorf("measurements() without any response = %+v, want only a lag of 900", all)
	}
}

func TestWindowDurationsCensorsUnfinished(t *testing.T) {
	d := windowDurations([]window{
		{begin: 0, end: time.Millisecond},
		{begin: time.Second, end: 6 * time.Second, unfinished: true},
	}, time.Second)
	if d.Count() != 1 || d.Unfinished != 1 || len(d.Stalls) != 1 || d.Stalls[0].Seconds != 5 {
		t.Errorf("%d done, %d unfinished, stalls %v; want one of each, and a stall of 5 s", d.Count(), d.Unfinished, d.Stalls)
	}
}
