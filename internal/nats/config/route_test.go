package config

import (
	"os"
	"path/filepath"
	"testing"
)

func TestSettingsOfARehearsal(t *testing.T) {
	for text, want := range map[string][2]int64{
		`jetstream {}`: {0, 0},
		`jetstream { max_outstanding_catchup: 8MB }, cluster { port: 7222 }`:                   {7222, 8 << 20},
		`jetstream {}, cluster { listen: "0.0.0.0:7223", routes: ["nats://a:b@nats-1:6222"] }`: {7223, 0},
		`jetstream {}, cluster { listen: 7224 }, port: 4222`:                                   {7224, 0},
		`jetstream {}, cluster { listen: "[::]:70000" }`:                                       {0, 0},
	} {
		path := filepath.Join(t.TempDir(), "nats.conf")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		cfg, err := Read(path)
		if got := [2]int64{int64(cfg.RoutePort), cfg.MaxCatchup}; err != nil || got != want {
			t.Errorf("%s: the port and the catch-up are %v (%v), want %v", text, got, err, want)
		}
	}
}
