package volume

import (
	"os"
	"path/filepath"
	"testing"
)

func TestPageCacheOfClosedFile(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "file"))
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	if _, _, err := Resident(f); err == nil {
		t.Error("a closed file has no pages")
	}
	if err := ForgetCache(f); err == nil {
		t.Error("a closed file cannot be forgotten")
	}
}
