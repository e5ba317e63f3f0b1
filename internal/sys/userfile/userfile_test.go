package userfile_test

import (
	"os"
	"path/filepath"
	"testing"

	"storebench/internal/sys/userfile"
)

// Save creates or replaces its file and leaves nothing else. Attacks by other users need
// root and are end-to-end tests.
func TestSave(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir) // Save may change the working directory
	for _, content := range []string{"the first, longer content", "the second"} {
		path, regular, err := userfile.Check(filepath.Join(dir, "run.json"))
		if err != nil || !regular {
			t.Fatalf("Check() = %v, %v; want a regular file", regular, err)
		}
		if err := userfile.Save(path, []byte(content), 0o600, func() {}); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(path); err != nil || string(got) != content {
			t.Errorf("got %q, %v; want %q", got, err, content)
		}
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) != 1 {
		t.Errorf("the directory contains %v (%v), want one file", entries, err)
	}
}
