package powercut

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"storebench/internal/sys/volume"
)

// newVerifyFixture writes a short test and returns a verifier for it with the test's log.
func newVerifyFixture(t *testing.T) (verifier, *Test) {
	t.Helper()
	dir := t.TempDir()
	id := volume.NewRunID("powercut-", time.Now())
	scratch, err := volume.CreateScratch(t.Context(), volume.DirRef{Path: dir}, volume.Marker{Version: "test", RunID: id, Keep: true})
	if err != nil {
		t.Fatal(err)
	}
	info, err := os.Stat(dir)
	if err != nil {
		t.Fatal(err)
	}
	fingerprint := volume.Fingerprint{UUID: "one", Serials: []string{"disk"}}
	test := &Test{
		ID: id, Begin: &Begin{Boot: "before", Volume: fingerprint, Dir: "/data", Changed: info.ModTime()}, Last: 9,
		Durable: map[string]History{}, Written: map[string]History{},
	}
	for _, k := range kinds {
		if k.name != "append" && k.name != pageCache {
			continue
		}
		files := filepath.Join(scratch.Path, k.name)
		if err := os.Mkdir(files, 0o700); err != nil {
			t.Fatal(err)
		}
		w, err := k.open(files, newTag(id))
		if err != nil {
			t.Fatal(err)
		}
		writeRange(t, w, 1, 10)
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
	}
	test.Durable["append"] = History{{5, 10}}
	test.Written[pageCache] = History{{8, 20}} // the last writes were lost
	if err := scratch.Release(); err != nil {
		t.Fatal(err)
	}
	return verifier{dir: dir, changed: info.ModTime(), boot: "after", now: time.Now(), volume: fingerprint}, test
}

// TestVerify checks the status of each scenario. Interference by others must not count as data loss.
func TestVerify(t *testing.T) {
	scratch := func(g verifier, test *Test) string { return filepath.Join(g.dir, volume.ScratchName(test.ID)) }
	remove := func(t *testing.T, path string) {
		if err := os.RemoveAll(path); err != nil {
			t.Fatal(err)
		}
	}
	notCut := func(test *Test) { test.Written[pageCache] = History{{8, 10}} }
	for _, tt := range []struct {
		name   string
		change func(t *testing.T, g *verifier, test *Test)
		want   Status
		why    string
	}{
		{"the power was cut", func(*testing.T, *verifier, *Test) {}, Kept, ""},
		{"something is gone", func(_ *testing.T, _ *verifier, test *Test) { test.Durable["append"] = History{{5, 11}} }, Lost, ""},
		{"all files of a kind are gone", func(t *testing.T, g *verifier, test *Test) { remove(t, filepath.Join(scratch(*g, test), "append")) }, Lost, ""},
		{"the marker is gone", func(t *testing.T, g *verifier, test *Test) {
			remove(t, filepath.Join(scratch(*g, test), volume.MarkerName))
		}, Lost, "marker"},
		{"all is gone", func(t *testing.T, g *verifier, test *Test) { remove(t, scratch(*g, test)) }, Lost, "its directory is gone"},
		{"somebody removed it", func(t *testing.T, g *verifier, test *Test) {
			remove(t, scratch(*g, test))
			g.changed = g.changed.Add(time.Minute)
		}, Untested, "somebody removed it"},
		{"somebody removed it, and the clock went back", func(t *testing.T, g *verifier, test *Test) {
			remove(t, scratch(*g, test))
			g.changed, g.now = time.Unix(1e6, 0), time.Unix(1e6, 1)
		}, Untested, "set the clock"},
		{"another directory", func(t *testing.T, g *verifier, _ *Test) { g.dir, g.inode = t.TempDir(), 1 }, Untested, "made in /data, and not in"},
		{"another directory, half a log", func(t *testing.T, g *verifier, test *Test) { g.dir, test.Begin = t.TempDir(), nil }, Untested, "name the directory"},
		{"half a log", func(_ *testing.T, _ *verifier, test *Test) { test.Begin = nil }, Kept, ""},
		{"made anew", func(_ *testing.T, g *verifier, _ *Test) { g.volume.UUID = "two" }, Untested, "another volume"},
		{"copied to another disk", func(_ *testing.T, g *verifier, _ *Test) { g.volume.Serials = []string{"other"} }, Untested, "another volume"},
		{"nothing arrived", func(_ *testing.T, _ *verifier, test *Test) { test.Durable = nil }, Untested, "no acknowledged operation"},
		{"no restart", func(_ *testing.T, g *verifier, test *Test) { g.boot = volume.BootID(); notCut(test) }, Untested, "not restarted"},
		{"no restart, and files were removed", func(t *testing.T, g *verifier, test *Test) {
			g.boot = volume.BootID()
			notCut(test)
			remove(t, filepath.Join(scratch(*g, test), "append"))
		}, Untested, "Somebody else changed them"},
		{"the volume alone lost its power", func(_ *testing.T, g *verifier, _ *Test) { g.boot = volume.BootID() }, Kept, ""},
		{"shut down", func(_ *testing.T, _ *verifier, test *Test) { notCut(test) }, Untested, "shut down"},
		{"the writer had ended", func(_ *testing.T, _ *verifier, test *Test) { notCut(test); test.End = "Ctrl-C" }, Untested, "ended before the power did (Ctrl-C)"},
		{"the clock went back", func(_ *testing.T, g *verifier, _ *Test) { g.now = time.Unix(1e6, 0) }, Kept, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			g, test := newVerifyFixture(t)
			tt.change(t, &g, test)
			c, err := g.verify(t.Context(), test)
			if err != nil || c.Status != tt.want || !strings.Contains(c.Why, tt.why) || tt.why == "" && c.Why != "" {
				t.Errorf("%s: %q, %v; want %s with %q", c.Status, c.Why, err, tt.want, tt.why)
			}
		})
	}
	t.Run("still writing", func(t *testing.T) {
		g, test := newVerifyFixture(t)
		held, err := volume.Join(t.Context(), volume.DirRef{Path: scratch(g, test)})
		if err != nil {
			t.Fatal(err)
		}
		c, err := g.verify(t.Context(), test)
		if err = errors.Join(err, held.Release()); err != nil || c.Status != Untested || !strings.Contains(c.Why, "still running") {
			t.Errorf("%s: %q, %v", c.Status, c.Why, err)
		}
	})
}

// TestDeviceCache checks that the state of the device's cache is unknown after a later flush.
func TestDeviceCache(t *testing.T) {
	test := &Test{Written: map[string]History{deviceCache: {{5, 1}}}, Durable: map[string]History{"append": {{4, 7}}, "rename": {{5, 9}}}}
	for _, tt := range []struct {
		last float64
		kept bool
		want controlState
	}{{5, true, controlKept}, {5, false, controlLost}, {5.1, true, controlUnknown}, {5.1, false, controlUnknown}} {
		test.Durable["rename"] = History{{tt.last, 9}}
		var seen evidence
		if seen.addControl(deviceCache, tt.kept, test); seen.device != tt.want {
			t.Errorf("%+v: %q", tt, seen.device)
		}
	}
}

func TestConfidence(t *testing.T) {
	// 1 - 0.05^(1/10)
	if got := MaxLossProbability(10); got < 0.258 || got > 0.259 {
		t.Errorf("10 cuts: %v", got)
	}
	for share, want := range map[float64]int{0.01: 299, 0.5: 5} {
		if got := CutsToDetect(share); got != want {
			t.Errorf("%v: %d cuts, want %d", share, got, want)
		}
	}
	if got := MaxLossProbability(CutsToDetect(0.01)); got > 0.01 {
		t.Errorf("after as many cuts as find 1 in 100, it says %v", got)
	}
}
