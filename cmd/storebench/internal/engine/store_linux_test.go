package engine

import (
	"os/exec"
	"strings"
	"testing"
)

// TestStoreGone: a store is gone where nothing is left of it, and not where it lies behind a link.
func TestStoreGone(t *testing.T) {
	for change, want := range map[string]bool{
		"true": false, "rm -r data": true, "rm -r data/jetstream": true, "rm -r data/jetstream/A": true, "find data -type f -delete": true,
		"mv data far; ln -s /far data": false, "mv data far; ln -s /near data; ln -s ../far near": false, "mkdir far; rm -r data; ln -s /far data": true,
		"mv data/jetstream far; ln -s ../far data/jetstream":                           false,
		"mv data/jetstream/A far; ln -s ../../far data/jetstream/A":                    false,
		"mv data/jetstream/A/streams/S far; ln -s $PWD/far data/jetstream/A/streams/S": false,
	} {
		prepare := exec.CommandContext(t.Context(), "sh", "-ec", "mkdir -p data/jetstream/A/streams/S/msgs; echo 1 >data/jetstream/A/streams/S/msgs/1.blk; "+change)
		prepare.Dir = t.TempDir()
		if said, err := prepare.CombinedOutput(); err != nil {
			t.Fatal(err, string(said))
		}
		var last event
		err := storeTask{Root: prepare.Dir, Dir: "/data"}.addUp(t.Context(), func(ev event) { last = ev })
		if err != nil || last.Store.Gone != want {
			t.Errorf("%s: %+v, %v", change, last.Store, err)
		}
	}
}

// TestFollowEndsAtWhatIsMissing: any process can name a path of a million parts.
func TestFollowEndsAtWhatIsMissing(t *testing.T) {
	root, path := t.TempDir(), strings.Repeat("/a", 1<<20)
	if Follow(root, path) != root+path {
		t.Error("it leads elsewhere")
	}
}
