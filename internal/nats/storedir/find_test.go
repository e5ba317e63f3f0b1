package storedir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestFind(t *testing.T) {
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{"pv/nats/jetstream/A/streams/S/meta.inf": "{}", "other/file": ""})
	store, empty := filepath.Join(dir, "pv/nats/jetstream"), filepath.Join(dir, "new/jetstream")
	must(t, os.MkdirAll(empty, 0o700))
	for name, want := range map[string]string{"pv/nats": store, "pv/nats/jetstream": store, "new": empty, "new/jetstream": empty} {
		if got, err := Find(filepath.Join(dir, name)); err != nil || got != want {
			t.Errorf("Find(%s) = %q, %v; want %q", name, got, err, want)
		}
	}
	for name, want := range map[string]string{"pv": store, "pv/nats/jetstream/A": store, "pv/nats/jetstream/A/streams/S": store, "other": "", "other/file": ""} {
		_, err := Find(filepath.Join(dir, name))
		if notStore, ok := errors.AsType[*NotStoreError](err); !ok || notStore.Nearby != want {
			t.Errorf("Find(%s) = %v, want a NotStoreError with Nearby %q", name, err, want)
		}
	}
	if _, err := Find(filepath.Join(dir, "missing")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("Find(missing) = %v", err)
	}
}
