package probes_test

import (
	"strings"
	"testing"
	"time"

	"storebench/probes"
)

// TestCatchupGuard: a round ends before the machine runs out of memory.
func TestCatchupGuard(t *testing.T) {
	t.Parallel()
	p := variants(t, "catchup")["defaults"]
	around := env(t, p, tempDir(t, ""), time.Hour)
	around.FreeMemory = func() int64 { return 100 << 20 }
	_, err := p.Run(t.Context(), around)
	if err == nil || !strings.Contains(err.Error(), "before the machine ran out of memory: 100 MiB is left") {
		t.Errorf("%v, want that memory ran out", err)
	}
}

// TestCatchupFits: a stream is made as small as the least that there is, where that is
// asked for.
func TestCatchupFits(t *testing.T) {
	const much = 1 << 50
	roomy := probes.Limits{Volume: much, Memory: much, Beside: 2, Time: time.Hour}
	tests := map[string]struct {
		scale  string
		change func(*probes.Limits)
		want   string
	}{
		"room for all":      {"fit", func(*probes.Limits) {}, "1GiB"},
		"memory unknown":    {"fit", func(r *probes.Limits) { r.Memory = 0 }, "1GiB"},
		"a small volume":    {"fit", func(r *probes.Limits) { r.Volume = 1 << 30 }, "smaller"},
		"little memory":     {"fit", func(r *probes.Limits) { r.Memory = 4 << 30 }, "smaller"},
		"little time":       {"fit", func(r *probes.Limits) { r.Time = time.Minute }, "smaller"},
		"asked as it is":    {"exact", func(r *probes.Limits) { r.Volume = 1 << 30 }, "1GiB"},
		"no room for a run": {"fit", func(r *probes.Limits) { r.Volume = 0 }, "16MiB"},
	}
	for name, test := range tests {
		p, room := newProbe(t, "catchup"), roomy
		set(t, p, "stream-size", "1GiB")
		set(t, p, "scale", test.scale)
		test.change(&room)
		said := probes.Fit(p, room)
		got, _ := probes.Value(p, "stream-size")
		smaller := got != "1GiB"
		if smaller != (said != "") || test.want != got && !(test.want == "smaller" && smaller && got != "16MiB") {
			t.Errorf("%s: the stream has %s, want %s; it says %q", name, got, test.want, said)
		}
	}
}
