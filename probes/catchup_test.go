package probes_test

import (
	"strings"
	"testing"
	"time"

	"storebench/probes"
)

func TestCatchupStopsWhenMemoryIsLow(t *testing.T) {
	t.Parallel()
	p := variants(t, "catchup")["defaults"]
	e := newEnv(t, p, tempDir(t, ""), time.Hour)
	e.FreeMemory = func() int64 { return 100 << 20 }
	_, err := p.Run(t.Context(), e)
	if err == nil || !strings.Contains(err.Error(), "before the machine ran out of memory: 100 MiB is left") {
		t.Errorf("Run() = %v, want a low-memory error", err)
	}
}

// With scale=fit, the stream shrinks to the tightest limit.
func TestCatchupFits(t *testing.T) {
	const huge = 1 << 50
	ample := probes.Limits{Volume: huge, Memory: huge, ServersInMemory: 2, Time: time.Hour}
	tests := map[string]struct {
		scale  string
		change func(*probes.Limits)
		want   string
	}{
		"ample limits":     {"fit", func(*probes.Limits) {}, "1GiB"},
		"memory unknown":   {"fit", func(r *probes.Limits) { r.Memory = 0 }, "1GiB"},
		"small volume":     {"fit", func(r *probes.Limits) { r.Volume = 1 << 30 }, "smaller"},
		"low memory":       {"fit", func(r *probes.Limits) { r.Memory = 4 << 30 }, "smaller"},
		"short time limit": {"fit", func(r *probes.Limits) { r.Time = time.Minute }, "smaller"},
		"exact":            {"exact", func(r *probes.Limits) { r.Volume = 1 << 30 }, "1GiB"},
		"no space":         {"fit", func(r *probes.Limits) { r.Volume = 0 }, "16MiB"},
	}
	for name, test := range tests {
		p, limits := newProbe(t, "catchup"), ample
		set(t, p, "stream-size", "1GiB")
		set(t, p, "scale", test.scale)
		test.change(&limits)
		note := probes.Fit(p, limits)
		got := parameterOf(p, "stream-size")
		smaller := got != "1GiB"
		reduced := smaller && got != "16MiB"
		sizeMatches := got == test.want || test.want == "smaller" && reduced
		if smaller != (note != "") || !sizeMatches {
			t.Errorf("%s: stream-size = %s, want %s; note %q", name, got, test.want, note)
		}
	}
}
