package config

import (
	"os"
	"strings"
	"testing"
)

func TestStoreDirOf(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"store.conf":     `jetstream { store_dir: "/file" }`,
		"container.conf": `jetstream { store_dir: "/file" }`,
		"default.conf":   `jetstream {}`,
		"core.conf":      `port: 4222`,
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	visible := func(path string) bool { return path != "container.conf" }
	for args, want := range map[string]struct {
		dir   string
		known bool
	}{
		"":                            {"", true},
		"-n js":                       {"", true},
		"-c core.conf":                {"", true},
		"-js":                         {"/tmp/nats", true},
		"-js -sd":                     {"/tmp/nats", true},
		"-c core.conf --jetstream":    {"/tmp/nats", true},
		"-c default.conf":             {"/tmp/nats", true},
		"-js -sd /flag -p 4222":       {"/flag", true},
		"-js -sd /a --store_dir=/b":   {"/b", true},
		"--config store.conf":         {"/file", true},
		"-c store.conf -sd /flag":     {"/flag", true},
		"-c container.conf -sd /flag": {"/flag", true},
		"-c container.conf":           {"", false},
		"-js -c missing.conf":         {"", false},
	} {
		dir, known := StoreDirOf(strings.Fields(args), visible)
		if dir != want.dir || known != want.known {
			t.Errorf("%q: got %q, %v; want %+v", args, dir, known, want)
		}
	}
}
