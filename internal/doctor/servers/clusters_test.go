package servers

import (
	"testing"
	"time"

	"storebench/internal/nats/monitor"
	"storebench/internal/sys/host"
)

// TestAmong: a process is not that of servers elsewhere, which may have the same store_dir, or the same name.
func TestAmong(t *testing.T) {
	now := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	for name, test := range map[string]struct {
		store string // as /varz has it; empty where that hangs
		of    host.Server
		want  bool
	}{
		"its own":                    {"/data/jetstream", host.Server{NameSum: host.NameSum("n0"), StoreDir: "/data"}, true},
		"another pod":                {"/data/jetstream", host.Server{NameSum: host.NameSum("n1"), StoreDir: "/data", Started: now}, false},
		"another cluster":            {"/data/jetstream", host.Server{NameSum: host.NameSum("n0"), StoreDir: "/srv/data"}, false},
		"its name is not known":      {"/data/jetstream", host.Server{StoreDir: "/data", Started: now}, true},
		"another one without a name": {"/data/jetstream", host.Server{StoreDir: "/data"}, false},
		"a relative store_dir":       {"data/jetstream", host.Server{NameSum: host.NameSum("n0"), StoreDir: "/srv/data"}, true},
		"one above its directory":    {"../data/jetstream", host.Server{NameSum: host.NameSum("n0"), StoreDir: "/srv/data"}, true},
		"store_dir is a link":        {"/data/jetstream", host.Server{NameSum: host.NameSum("n0"), StoreDir: "/mnt/a", Started: now}, true},
		"/varz hangs":                {"", host.Server{NameSum: host.NameSum("n0")}, true},
		"that of another one does":   {"", host.Server{NameSum: host.NameSum("n1")}, false},
	} {
		l := &monitor.Look{Routes: &monitor.Routez{Name: "n0"}}
		if test.store != "" {
			l.Varz = &monitor.Varz{Name: "n0", Start: now}
			l.Varz.JetStream.Config = &monitor.JetStreamConfig{StoreDir: test.store}
		}
		w := Watched{Watched: monitor.Watched{Before: l, After: l}}
		if got := w.Among([]host.Server{test.of}) == 0; got != test.want {
			t.Errorf("%s: %v, want %v", name, got, test.want)
		}
		if at := w.Among([]host.Server{test.of, test.of}); at >= 0 {
			t.Errorf("%s: one of two that are alike is taken", name)
		}
		if at := w.Among([]host.Server{test.of, {NameSum: host.NameSum("n0"), StoreDir: "/data", Started: now}}); at != 1 && l.Varz != nil {
			t.Errorf("%s: it is taken before one that fits better", name)
		}
	}
}
