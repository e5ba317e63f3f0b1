package probes

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"storebench/internal/nats/natsfs"
	"storebench/internal/profiles/workload"
	"storebench/internal/testutil/workloadtest"
)

// A sample keeps the proportions of the groups and their messages per key, and survives a crash.
func TestSampleMirrorsGroups(t *testing.T) {
	t.Parallel()
	w := workloadtest.OneGroup(func(_ *group, s *server) { s.Cipher = workload.CipherAES })
	events := group{Count: 1, Size: 936, Stored: 3e9}
	bucket := group{Count: 1, Size: 36, Keys: 5e6, Config: workload.StreamConfig{MaxMsgsPerSubject: 2}}
	s := &storeSampler{dir: t.TempDir(), server: w.Server, key: natsfs.NewKey()}
	stores, bytes, err := s.build(t.Context(), []sampleGroup{{StreamGroup: events, bytes: 3e9}, {StreamGroup: bucket, bytes: 1e9}}, 1.0/4000)
	if err != nil || len(stores) != 2 || bytes != 1e6 {
		t.Fatalf("%d stores of %v bytes, error %v; want 2 of 1 MB", len(stores), bytes, err)
	}
	for i, want := range []uint64{750, 2500} {
		for _, op := range []storeOp{scanStore, openCrashed} {
			if err := op(stores[i]); err != nil {
				t.Fatal(err)
			}
		}
		store, err := natsfs.OpenStore(stores[i].dir, stores[i].config)
		if err != nil {
			t.Fatal(err)
		}
		if got := store.State().Msgs; got != want {
			t.Errorf("%s has %d messages, want %d", filepath.Base(stores[i].dir), got, want)
		}
		if err := store.Close(); err != nil {
			t.Error(err)
		}
	}
}

// Every recovery of a bucket's sample has replaced values to delete, unless deleting them would change the blocks that
// the next pass reads.
func TestSampleOfOldBucket(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		bucket       group
		stored, kept uint64
	}{
		"small values": {group{Size: 9936, Config: workload.StreamConfig{MaxMsgsPerSubject: 1}}, 1500, 800},
		"a history":    {group{Size: 9936, Config: workload.StreamConfig{MaxMsgsPerSubject: 5}}, 1500, 800},
		"large values": {group{Size: 999_936, Config: workload.StreamConfig{MaxMsgsPerSubject: 1}}, 15, 15},
		"no limit":     {group{Size: 9936, Stored: 1e9}, 1500, 1500},
	} {
		t.Run(name, func(t *testing.T) {
			tt.bucket.Count = 1
			tt.bucket.Keys = 100_000
			groups := wholeStores(workload.Workload{Streams: []group{tt.bucket}})
			s := &storeSampler{dir: t.TempDir()}
			sample, err := s.buildStore(t.Context(), "KV", groups[0], int64(tt.stored))
			if err != nil || sample.messages != tt.kept {
				t.Fatalf("the sample keeps %d of %d messages, error %v; want %d", sample.messages, tt.stored, err, tt.kept)
			}
			before := blockSizesOf(t, sample)
			if err := openCrashed(sample); err != nil { // it verifies the number of messages
				t.Fatal(err)
			}
			if after := blockSizesOf(t, sample); len(before) < 2 || !slices.Equal(before, after) {
				t.Errorf("a recovery changed the sizes of the blocks from %v to %v", before, after)
			}
		})
	}
}

// The sample of an index has a limit per subject if its streams have one, because a start then visits every key.
func TestSampleOfIndexKeepsLimit(t *testing.T) {
	t.Parallel()
	for history, want := range map[int]int{0: 0, 1: 1, 5: 1} {
		g := group{Count: 1, Size: 100, Keys: 1000, Config: workload.StreamConfig{MaxMsgsPerSubject: history}}
		index := keyIndexes(workload.Workload{Streams: []group{g}})[0]
		keys := keysInTurn(index.StreamGroup, 1000)
		if keys.limit != want || keys.of(999) != 999 {
			t.Errorf("history %d: a limit of %d and %d keys, want %d and 1000", history, keys.limit, keys.of(999)+1, want)
		}
	}
}

func blockSizesOf(t *testing.T, s sampleStore) (sizes []int64) {
	t.Helper()
	paths, _ := filepath.Glob(filepath.Join(s.dir, "msgs", "*.blk")) // the pattern is valid
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		sizes = append(sizes, info.Size())
	}
	return sizes
}
