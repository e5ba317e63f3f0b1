//go:build unix

package storedir

import (
	"path/filepath"
	"syscall"
	"testing"
)

func TestFindDoesNotBlockOnFIFO(t *testing.T) {
	dir := t.TempDir()
	must(t, syscall.Mkfifo(filepath.Join(dir, storeName), 0o600))
	if found, err := Find(dir); err == nil {
		t.Errorf("Find = %s, want an error", found)
	}
}
