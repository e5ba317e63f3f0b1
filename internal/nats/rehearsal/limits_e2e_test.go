//go:build e2e && linux

package rehearsal

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go/jetstream"
)

// attempt is rehearse for what may fail.
func attempt(t *testing.T, store string, opts Options) (*Report, error) {
	t.Helper()
	if opts.Server == (Server{}) {
		opts.Server = linked
	}
	return Run(t.Context(), filepath.Join(store, "jetstream"), opts, func(string) {})
}

// TestLinkOut: a stream's directory that is a link to another place is refused, and not written to.
func TestLinkOut(t *testing.T) {
	t.Parallel()
	store, other := alone.make(t), t.TempDir()
	stream := filepath.Dir(messages(store))
	elsewhere := filepath.Join(other, "ORDERS")
	if err := errors.Join(os.Rename(stream, elsewhere), os.Symlink(elsewhere, stream)); err != nil {
		t.Fatal(err)
	}
	before := fingerprint(t, other)
	if r, err := attempt(t, store, Options{Memory: 1 << 30, Time: time.Minute}); !errors.Is(err, ErrNeeds) || !strings.Contains(err.Error(), "streams/ORDERS is a link") {
		t.Errorf("%+v, %v", r, err)
	}
	if diff := cmp.Diff(before, fingerprint(t, other)); diff != "" {
		t.Errorf("(-before +after):\n%s", diff)
	}
}

// TestPipe: a pipe, which no nats-server makes and each waits for, is no volume that hangs.
func TestPipe(t *testing.T) {
	t.Parallel()
	store := alone.make(t)
	if err := syscall.Mkfifo(filepath.Join(messages(store), "9.blk"), 0o600); err != nil {
		t.Fatal(err)
	}
	if r, err := attempt(t, store, Options{Memory: 1 << 30, Time: 20 * time.Second}); !errors.Is(err, ErrNeeds) || !strings.Contains(err.Error(), "msgs/9.blk is neither a file nor a directory") {
		t.Errorf("%+v, %v", r, err)
	}
}

// TestBounds: what takes more memory or time than it may is stopped, and the report says so.
func TestBounds(t *testing.T) {
	t.Parallel()
	store := alone.make(t)
	r, err := attempt(t, store, Options{Memory: 1 << 20, Time: time.Minute})
	if err != nil || len(r.Starts) != 1 || r.Starts[0].Failed != TooMuch || !strings.Contains(r.Stopped, "of memory") || r.Losses != nil {
		t.Errorf("%+v, %v", r, err)
	}
	if r, err := attempt(t, store, Options{Memory: 1 << 30, Time: time.Nanosecond}); err == nil || !strings.Contains(err.Error(), "stopped after 1ns") {
		t.Errorf("%+v, %v", r, err)
	}
}

// TestKeyNeeded: without the key of an encrypted store nothing is started.
func TestKeyNeeded(t *testing.T) {
	t.Parallel()
	store := aloneAES.make(t)
	conf := filepath.Join(t.TempDir(), "nats.conf")
	for text, want := range map[string]string{
		"":                                    "",
		"jetstream: enabled":                  "nats.conf has none",
		"include keys.conf":                   "nats.conf:1:9: the file included here cannot be read",
		"jetstream { include ./secret.conf }": "the file included here cannot be read",
	} {
		opts := Options{Memory: 1 << 30, Time: time.Minute}
		if text != "" {
			opts.Config = conf
		}
		if err := os.WriteFile(conf, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if r, err := attempt(t, store, opts); !errors.Is(err, ErrKey) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %+v, %v", text, r, err)
		}
	}
}

// TestShown: of a store with other streams only those are started that were asked for.
func TestShown(t *testing.T) {
	t.Parallel()
	store := clustered.make(t)
	stream := filepath.Dir(messages(store))
	if err := os.CopyFS(filepath.Join(filepath.Dir(stream), "OTHER"), os.DirFS(stream)); err != nil {
		t.Fatal(err)
	}
	for _, s := range rehearse(t, store, Options{Stream: "ORD*"}).Starts {
		if len(s.Streams) != 1 || s.Streams[orders].Messages != 1000 || s.Said != nil {
			t.Errorf("%+v", s)
		}
	}
}

// TestLive: a store whose server writes is rehearsed on, and the server does not notice.
func TestLive(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, js := alone.start(t, dir)
	fill(t, js, jetstream.StreamConfig{}, 1000, 64)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		for ctx.Err() == nil {
			if _, err := js.Publish(t.Context(), "orders", nil); err != nil {
				ended <- err
				return
			}
		}
		ended <- nil
	}()
	r := rehearse(t, filepath.Join(dir, "n0"), Options{})
	stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	if !slices.Equal(r.Changed, []string{orders}) || r.Losses != nil || len(r.Starts) != 3 {
		t.Errorf("%+v", r)
	}
}
