package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"storebench/internal/sys/volume"
)

// Control characters in a parent directory's name are escaped. The scratch directory's own name
// and run ID cannot contain any.
func TestCleanEscapesNames(t *testing.T) {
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
	var out bytes.Buffer
	cmd := newClean()
	cmd.SetArgs([]string{dir})
	cmd.SetOut(&out)
	if err := cmd.ExecuteContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := out.String(); strings.ContainsAny(got, "\x1b\x07") || strings.Count(got, "\n") != 1 || !strings.Contains(got, `/\x1b[31mred\nremoved  x\a/storebench-dead of run dead`) {
		t.Errorf("output = %q, want one line with escaped control characters", got)
	}
}
