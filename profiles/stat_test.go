package profiles

import (
	"math"
	"testing"
	"time"

	"storebench/results/measure"
)

func TestStatText(t *testing.T) {
	for _, text := range []string{
		"min", "mean", "max", "rate", "value", "p50", "p99", "p99.9", "p99.999", "p0.01", "p7",
	} {
		if s, reason, _ := parseStat(text); reason != "" || s.String() != text {
			t.Errorf("%q prints as %q (%s)", text, s, reason)
		}
	}
	for _, text := range []string{"", "p", "p-1", "p101", "p1e1", "p.5", "p5.", "P99", "quantile", " max"} {
		if s, reason, _ := parseStat(text); reason == "" {
			t.Errorf("%q parsed as %v, want an error", text, s)
		}
	}
}

func TestStatOf(t *testing.T) {
	// latencies returns operations of 1 ms and 3 ms in a round of 4 s, and the given number that were
	// abandoned after 2 s.
	latencies := func(unfinished int64) measure.Reading {
		recorder := measure.NewRecorder(1, 4*time.Second)
		recorder.Shard(0).Record(time.Second, time.Millisecond)
		recorder.Shard(0).Record(time.Second, 3*time.Millisecond)
		d := recorder.Distribution()
		if unfinished > 0 {
			d.Censor(4, 2, unfinished)
		}
		return measure.Reading{Round: &measure.Round{Elapsed: 4}, Measurement: measure.Latency(measure.Fsync, d)}
	}
	value := func(x float64) measure.Reading {
		return measure.Reading{Round: &measure.Round{Elapsed: 4}, Measurement: measure.Value(measure.Backlog, x)}
	}
	empty, instant := latencies(0), latencies(0)
	empty.Latency, instant.Elapsed = &measure.Distribution{}, 0
	for _, tt := range []struct {
		name, stat string
		reading    measure.Reading
		want       float64
		ok         bool
	}{
		{"complete", "min", latencies(0), 0.001, true},
		{"complete", "mean", latencies(0), 0.002, true},
		{"complete", "max", latencies(0), 0.003, true},
		{"complete", "p99", latencies(0), 0.003, true},
		{"complete", "rate", latencies(0), 0.5, true},
		{"unfinished", "max", latencies(6), 2, true},
		{"unfinished", "p50", latencies(6), 2, true},
		{"unfinished", "rate", latencies(6), 0.5, true},
		{"single value", "value", value(7), 7, true},
		{"single value", "max", value(7), 0, false},
		{"NaN", "value", value(math.NaN()), 0, false},
		{"latencies", "value", latencies(0), 0, false},
		{"no operations", "max", empty, 0, false},
		{"no elapsed time", "rate", instant, 0, false},
	} {
		stat, _, _ := parseStat(tt.stat)
		got, ok := stat.Of(tt.reading)
		if near := math.Abs(got-tt.want) <= 0.01*tt.want; ok != tt.ok || ok && !near {
			t.Errorf("%s of %s = %v, %v, want %v, %v", tt.stat, tt.name, got, ok, tt.want, tt.ok)
		}
	}
}
