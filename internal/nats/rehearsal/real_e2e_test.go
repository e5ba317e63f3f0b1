//go:build e2e && linux

package rehearsal

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/nats/storedir"
)

// rehearse rehearses with the linked server, where the machine can.
func rehearse(t *testing.T, store string, opts Options) *Report {
	t.Helper()
	dir, err := storedir.Find(store)
	if err != nil {
		t.Fatal(err)
	}
	opts.Memory, opts.Time = 1<<30, time.Minute
	if opts.Server == (Server{}) {
		opts.Server = linked
	}
	r, err := Run(t.Context(), dir, opts, func(string) {})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// lastGone removes the last of the four blocks, which has 40 messages.
func lastGone(t *testing.T, store string) {
	t.Helper()
	if err := os.Remove(filepath.Join(messages(store), "4.blk")); err != nil {
		t.Fatal(err)
	}
}

// firstEmptied empties the first block, which has 320 messages.
func firstEmptied(t *testing.T, store string) {
	t.Helper()
	if err := os.Truncate(filepath.Join(messages(store), "1.blk"), 0); err != nil {
		t.Fatal(err)
	}
}

// TestDamage: what a server restores of a store that another one made, and what of it is missing.
func TestDamage(t *testing.T) {
	t.Parallel()
	type damage struct {
		name          string
		do            func(*testing.T, string)
		next, crashed uint64
		losses        []Loss
	}
	damages := []damage{
		{"last block gone", lastGone, 960, 960, []Loss{{orders, Next, Messages, 1000, 960}}},
		{"first block emptied", firstEmptied, 1000, 680, []Loss{{orders, Crashed, Messages, 1000, 680}}},
	}
	for _, test := range damages {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			store := alone.make(t)
			test.do(t, store)
			r := rehearse(t, store, Options{})
			got := map[Kind]uint64{}
			for _, s := range r.Starts {
				if got[s.Kind] = s.Streams[orders].Messages; s.Failed != "" {
					t.Errorf("%s: %s", s.Kind, s.Failed)
				}
			}
			if diff := cmp.Diff(map[Kind]uint64{Next: test.next, Crashed: test.crashed, Again: test.crashed}, got); diff != "" {
				t.Errorf("messages (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(test.losses, r.Losses); diff != "" {
				t.Errorf("losses (-want +got):\n%s\n%+v", diff, r.Starts)
			}
		})
	}
}
