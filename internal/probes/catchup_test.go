package probes_test

import (
	"strings"
	"testing"
	"time"

	"storebench/internal/probes"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/workloadtest"
)

func TestCatchupStopsWhenMemoryIsLow(t *testing.T) {
	t.Parallel()
	p := variants()["catchup"]["defaults"]
	e := newEnv(t, p, tempDir(t, ""), time.Hour)
	e.FreeMemory = func() int64 { return 100 << 20 }
	_, err := p.Run(t.Context(), e)
	if err == nil || !strings.Contains(err.Error(), "before the machine ran out of memory: 100 MiB is left") {
		t.Errorf("Run() = %v, want a low-memory error", err)
	}
}

// The catch-up shrinks to the tightest limit, and names it.
func TestCatchupFits(t *testing.T) {
	const huge = 1 << 50
	ample := probes.Limits{Volume: huge, Memory: huge, ServersInMemory: 2, Time: time.Hour}
	for name, test := range map[string]struct {
		streams     int
		change      func(*probes.Limits)
		limitedBy   measure.Resource
		allStored   bool
		wantStreams int
	}{
		"ample limits":          {4, func(*probes.Limits) {}, "", true, 4},
		"memory unknown":        {4, func(l *probes.Limits) { l.Memory = 0 }, "", true, 4},
		"small volume":          {4, func(l *probes.Limits) { l.Volume = 1 << 30 }, measure.ResourceSpace, false, 4},
		"low memory":            {4, func(l *probes.Limits) { l.Memory = 4 << 30 }, measure.ResourceMemory, false, 4},
		"small tmpfs":           {4, func(l *probes.Limits) { l.PeerSpace = 1 << 30 }, measure.ResourceMemory, false, 4},
		"no time":               {4, func(l *probes.Limits) { l.Time = 0 }, measure.ResourceDuration, false, 4},
		"no space":              {4, func(l *probes.Limits) { l.Volume = 0 }, measure.ResourceSpace, false, 1},
		"too many streams":      {100, func(l *probes.Limits) { l.CPUs = 2 }, measure.ResourceCPUs, true, 64},
		"CPUs for many streams": {100, func(l *probes.Limits) { l.CPUs = 4 }, "", true, 100},
		"too many for any CPUs": {1000, func(l *probes.Limits) { l.CPUs = 64 }, measure.ResourceSetupTime, true, 256},
		"less time than space": {4, func(l *probes.Limits) {
			l.Volume = 1 << 30
			l.Time = 30 * time.Second
		}, measure.ResourceDuration, false, 4},
	} {
		w := workloadtest.OneGroup(func(g *group, _ *server) { g.Count = test.streams })
		p := &probes.Catchup{Workload: w, DefaultStored: 1 << 30}
		limits := ample
		test.change(&limits)
		note := p.Fit(limits)
		info := p.Info()
		allStored := info.Load.Stored() == 1<<30
		if info.LimitedBy != test.limitedBy || allStored != test.allStored || info.Load.StreamCount() != test.wantStreams {
			t.Errorf("%s: %s in %d streams, limited by %q", name, info.Load.Stored(), info.Load.StreamCount(), info.LimitedBy)
		}
		if (note == "") != (test.limitedBy == "") || info.Fraction != 0 {
			t.Errorf("%s: note %q, and a fraction of %v", name, note, info.Fraction)
		}
	}
}

// A catch-up runs each replicated group with its own streams, messages, rate, size and consumers.
func TestCatchupRunsReplicatedGroups(t *testing.T) {
	w := workloadtest.MixedGroups()
	load := (&probes.Catchup{Workload: w}).Info().Load
	replicated := w.Streams[1:]
	if len(load.Streams) != len(replicated) {
		t.Fatalf("load = %+v, want the %d replicated groups", load, len(replicated))
	}
	for i, want := range replicated {
		g := load.Streams[i]
		size, _ := want.FullSize()
		sameLoad := g.Rate == want.Rate && g.Size == want.Size && g.ConsumerCount() == want.ConsumerCount()
		if !sameLoad || g.Count != want.Count || g.Stored < max(1, size) {
			t.Errorf("group = %+v, want one like %+v", g, want)
		}
		if g.Kind() != workload.KindStream || g.Reserved() <= g.Stored {
			t.Errorf("%s: config = %+v, want one that keeps every message", g.Name, g.Config)
		}
	}
}

// In the outage, 41 consumers read all of one stream. The smallest machine runs all of them.
func TestCatchupOfOutage(t *testing.T) {
	w := workloadtest.OneGroup(func(g *group, _ *server) {
		g.Count = 1
		g.Consumers[0].Count = 41
	})
	p := &probes.Catchup{Workload: w, DefaultStored: workload.OutageStored}
	note := p.Fit(probes.Limits{Volume: 1 << 40, CPUs: 1, Time: time.Hour})
	g := p.Info().Load.Streams[0]
	if note != "" || g.Count != 1 || g.Rate != 1000 || g.ReadersPerMessage() != 41 || g.Stored != workload.OutageStored {
		t.Errorf("group = %+v with the note %q", g, note)
	}
}
