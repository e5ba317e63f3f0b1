package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"storebench/internal/command"
	"storebench/internal/testutil/runtest"
)

// The median of a side must not include the runs of a fork, which could hide a regression of the stock build.
func TestSideWithSeveralBuildsIsRefused(t *testing.T) {
	t.Parallel()
	for _, stock := range []string{released("check.json.zst"), released("bench.json.zst")} {
		file := runtest.ReadFile(t, stock)
		file.Recording().Saved = nil
		file.Recording().ID += "-fork"
		file.Recording().Tool.NATSFork = "abc"
		data, err := file.Encode()
		if err != nil {
			t.Fatal(err)
		}
		fork := filepath.Join(t.TempDir(), "fork.json")
		if err := os.WriteFile(fork, data, 0o644); err != nil {
			t.Fatal(err)
		}
		for _, args := range [][]string{{"compare", stock, "--", stock, fork}, {"compare", stock, fork, "--", stock}} {
			_, err := executeRoot(t, args...)
			if command.ExitCode(err) != command.ExitUsage || !strings.Contains(err.Error(), "only one build") {
				t.Errorf("%q: got %v, want a usage error", args, err)
			}
		}
	}
}
