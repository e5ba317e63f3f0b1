package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"storebench/internal/sys/volume"
)

// TestCleanShowsNames: the name of a directory neither steers the terminal nor makes a line of its
// own. A leftover's own name and its run hold letters and digits alone.
func TestCleanShowsNames(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "\x1b[31mred\nremoved  x\x07")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	scratch, err := volume.CreateScratch(t.Context(), volume.DirRef{Path: dir}, volume.Marker{Version: "test", RunID: "dead"})
	if err == nil {
		err = scratch.Release()
	}
	if err != nil {
		t.Fatal(err)
	}
	var said bytes.Buffer
	cmd := newClean()
	cmd.SetArgs([]string{dir})
	cmd.SetOut(&said)
	if err := cmd.ExecuteContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := said.String(); strings.ContainsAny(got, "\x1b\x07") || strings.Count(got, "\n") != 1 || !strings.Contains(got, `/\x1b[31mred\nremoved  x\a/storebench-dead of run dead`) {
		t.Errorf("%q", got)
	}
}
