package natsfs

import (
	"fmt"
	"path/filepath"
	"sync"
	"testing"
)

// A group restarts from the files of CreateGroup with its term and snapshot.
func TestGroup(t *testing.T) {
	opts := Options{StoreDir: t.TempDir(), Cipher: CipherChaCha, Key: NewKey()}
	s, err := Open(t.Context(), opts)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.CreateGroup("C-R3F-0"); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{"peers.idx", "tav.idx", "snapshots/snap.1.1", "msgs/index.db"} {
		found, err := filepath.Glob(filepath.Join(opts.StoreDir, "jetstream", "$SYS", "_js_", "C-R3F-0", file))
		if err != nil || len(found) != 1 {
			t.Errorf("%s: %v, %v", file, found, err)
		}
	}
	s, err = Open(t.Context(), opts)
	if err != nil {
		t.Fatal(err)
	}
	log, err := s.openLog("C-R3F-0")
	if err != nil {
		t.Fatal(err)
	}
	n, err := s.startGroup("C-R3F-0", log, true)
	if err != nil {
		t.Fatal(err)
	}
	if index, _, _ := n.Progress(); n.Term() != 1 || index != 1 || n.ClusterSize() != 3 {
		t.Errorf("got size %d, term %d, index %d; want 3, 1, 1", n.ClusterSize(), n.Term(), index)
	}
	if err := s.StartGroup("C-R3F-9"); err == nil {
		t.Error("a group without files was started")
	}
	if err := s.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, line := range s.Warnings() {
		if line != "[WRN] Waiting for routing to be established..." { // the groups have no peers
			t.Errorf("unexpected warning %q", line)
		}
	}
}

// The race detector shows if the first groups of a server set up its account at the same time.
func TestFirstGroupsStartTogether(t *testing.T) {
	const servers, groups = 20, 8
	for range servers {
		s := openServer(t, Options{StoreDir: t.TempDir()})
		var logs []*Store
		for i := range groups {
			name := fmt.Sprint("S-", i)
			log, err := s.openLog(name)
			if err != nil {
				t.Fatal(err)
			}
			if err := s.bootstrapGroup(name, log, []string{s.ns.Node()}); err != nil {
				t.Fatal(err)
			}
			logs = append(logs, log)
		}
		var starting sync.WaitGroup
		for _, log := range logs {
			starting.Go(func() {
				const recovering = false
				if _, err := s.startGroup(log.Config().Name, log, recovering); err != nil {
					t.Error(err)
				}
			})
		}
		starting.Wait()
	}
}
