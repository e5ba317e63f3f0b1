package runner

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"storebench/internal/engine/task"
	"storebench/probes"
	"storebench/results/measure"
)

// Failed operations count against a volume, so a round that failed for another reason sends none.
func TestFailuresThatDoNotCount(t *testing.T) {
	t.Chdir(".") // the round enters its scratch directory
	s := scratchIn(t, t.TempDir())
	for ends, counts := range map[error]bool{syscall.EMFILE: false, syscall.EFBIG: false, syscall.ENOSPC: false, syscall.ENOENT: false, syscall.EIO: true, syscall.ENOTSUP: true} {
		probe := &fakeProbe{measured: []measure.Measurement{{Metric: "election"}}, run: func(*probes.Env) error { return fmt.Errorf("19 of 48 groups failed: %w", ends) }}
		var sent strings.Builder
		send := func(ev roundEvent) { must(t, json.NewEncoder(&sent).Encode(ev)) }
		if err := runProbe(t.Context(), roundInput{Scratch: s.DirRef, Name: "round"}, probe, send); !errors.Is(err, ends) || strings.Contains(sent.String(), "election") != counts {
			t.Errorf("%v: it ended with %v and told %s; want its figures: %v", ends, err, &sent, counts)
		}
	}
}

// Neither the probe nor the canary of a suspended round sends measurements.
func TestStoppedRound(t *testing.T) {
	t.Chdir(".")
	s := scratchIn(t, t.TempDir())
	suspendedFor = func() time.Duration { return 5 * time.Second }
	defer func() { suspendedFor = measure.LongestPause }()
	probe := &fakeProbe{measured: []measure.Measurement{{Metric: "election"}}, run: func(*probes.Env) error { return probes.ErrAborted }}
	var sent strings.Builder
	send := func(ev roundEvent) { must(t, json.NewEncoder(&sent).Encode(ev)) }
	err := runProbe(t.Context(), roundInput{Scratch: s.DirRef, Name: "round", Canary: map[string]string{"interval": "10s"}}, probe, send)
	if err == nil || task.Classify(err) != task.KindTool || !strings.Contains(err.Error(), "stopped for 5.0 s") || strings.Contains(sent.String(), "metric") {
		t.Errorf("it ended with %v and told %s", err, &sent)
	}
}
