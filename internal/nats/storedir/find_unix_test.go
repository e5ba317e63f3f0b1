//go:build unix

package storedir

import (
	"path/filepath"
	"syscall"
	"testing"
)

// TestFindPipe: a pipe in the place of the store is not waited for.
func TestFindPipe(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mkfifo(filepath.Join(dir, storeName), 0o600); err != nil {
		t.Fatal(err)
	}
	if found, err := Find(dir); err == nil {
		t.Errorf("%s is taken for a store", found)
	}
}
