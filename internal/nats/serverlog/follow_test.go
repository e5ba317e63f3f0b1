package serverlog

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"testing/synctest"
)

func TestFollow(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("an open file cannot be renamed")
	}
	synctest.Test(t, func(t *testing.T) {
		name := filepath.Join(t.TempDir(), "nats.log")
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		must(os.WriteFile(name, []byte("first line\n"), 0o600))
		file, err := os.Open(name)
		must(err)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		polls := 0
		got, err := io.ReadAll(Follow(ctx, file, func() {
			switch polls++; polls {
			case 1:
				must(os.WriteFile(name, []byte("truncated"), 0o600))
			case 2:
				must(os.Rename(name, name+".1"))
				must(os.WriteFile(name, []byte("rotated\n"), 0o600))
			case 3 * int(rotationGrace/pollInterval):
				cancel()
			}
		}))
		if want := "first line\ntruncated\nrotated\n"; string(got) != want || err != nil {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	})
}
