package engine_test

import (
	"fmt"
	"strings"
	"testing"

	"storebench/cmd/storebench/internal/programtest"
	"storebench/internal/slowvolume"
	"storebench/internal/slowvolume/slowtest"
)

// A run ends after the first round of each step where no round could take back a failure.
func TestFailFast(t *testing.T) {
	t.Parallel()
	dir := slowtest.File(t, slowvolume.FileConfig{Dir: t.TempDir(), Faults: slowtest.Faults(t, "flush 100ms")}).Path()
	programtest.Ask(t, func(doc string) programtest.Outcome {
		return programtest.Run(t, "check", dir, "--profile", "quick", "--probe", "fsync", "--skip", "fsync-sequential", "--threshold", "fsync.fdatasync max < 1ms",
			"--duration", "10s", "-o", "text", "-o", "json="+doc)
	}, func(a programtest.Answer) []string {
		wrong := a.Exits(3)
		for step, m := range a.Run.Measurements() {
			if len(m.Rounds) > 1 {
				wrong = append(wrong, fmt.Sprintf("%s of %s has %d rounds, want 1", m.Metric, step.Name, len(m.Rounds)))
			}
		}
		if !strings.Contains(a.Stdout, "the verdict was certain") {
			wrong = append(wrong, "it is not noted")
		}
		return wrong
	})
	programtest.Empty(t, dir)
}
