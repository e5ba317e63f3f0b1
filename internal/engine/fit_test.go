package engine

import (
	"strings"
	"testing"
	"time"

	"storebench/internal/engine/runner"
)

// A check shrinks an adaptive step to the usable space, and describes it accordingly. A benchmark does not.
func TestFit(t *testing.T) {
	const usable = 1 << 30
	for _, mode := range []Mode{Check{}, &Bench{Probes: []string{"catchup"}, Set: parseOverrides("stream-size=9GB"), Rounds: 1}} {
		r, driver, err := newRunner(Request{Mode: mode, Options: Options{Profile: mustLoadProfile(t, "incident-catchup"), Only: []string{"catchup"}, CPUs: 2, MaxDuration: time.Hour}})
		must(t, err)
		before := r.Space().Needed
		if _, ok := driver.(*checkDriver); ok {
			r.Result().Notes = shrinkToFit(r, r.Steps, runner.Space{Usable: usable, Needed: before})
		} else {
			driver.Prepare(r) // on a volume without free space
			if after := r.Space().Needed; after != before {
				t.Errorf("benchmark needs %d bytes after Prepare, want %d", after, before)
			}
			continue
		}
		if after := r.Space().Needed; before <= usable || after > usable {
			t.Errorf("check needs %d bytes before and %d after, want it to shrink to at most %d", before, after, usable)
		}
		step := r.Steps[0]
		if size := step.Parameters["stream-size"]; size == "9GB" || step.Labels["stream-size"] != size {
			t.Errorf("parameter %s, label %s", size, step.Labels["stream-size"])
		}
		if notes := r.Result().Notes; len(notes) != 1 || !strings.Contains(notes[0], "from 8.4 GiB to fit") {
			t.Errorf("notes %q", notes)
		}
	}
}
