package cli

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"storebench/internal/command"
)

// A low resource limit is a usage error before anything is measured, not a verdict on the volume.
func TestResourceLimits(t *testing.T) {
	for name, test := range map[string]struct {
		resource int
		limit    uint64
		advice   string
	}{
		"ulimit -n": {syscall.RLIMIT_NOFILE, 64, "ulimit -n 3922"}, // the most that any step needs
		"ulimit -f": {syscall.RLIMIT_FSIZE, 16 << 20, "ulimit -f 131072"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			t.Setenv("XDG_STATE_HOME", t.TempDir())
			t.Setenv(searchRootEnv, dir) // other tests may be running servers on this volume
			var old syscall.Rlimit
			if err := syscall.Getrlimit(test.resource, &old); err != nil {
				t.Fatal(err)
			}
			if err := syscall.Setrlimit(test.resource, &syscall.Rlimit{Cur: test.limit, Max: old.Max}); err != nil {
				t.Fatal(err)
			}
			_, err := executeRoot(t, "check", "--profile", "quick", "--streams", "300", "--consumers", "600", dir)
			if err := syscall.Setrlimit(test.resource, &old); err != nil {
				t.Fatal(err)
			}
			if command.ExitCode(err) != command.ExitUsage || !strings.Contains(command.ErrorText(err), test.advice) {
				t.Errorf("exit code %d, %q; want 2 and the advice %s", command.ExitCode(err), command.ErrorText(err), test.advice)
			}
			if entries, _ := os.ReadDir(dir); len(entries) > 0 {
				t.Errorf("left %v", entries)
			}
		})
	}
}
