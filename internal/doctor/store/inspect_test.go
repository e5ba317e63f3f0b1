package store

import (
	"bytes"
	"encoding/csv"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"storebench/internal/nats/storedir"
	"storebench/internal/page"
	"storebench/results"
	"storebench/results/system"
)

// storeOf is a store with one stream, which changes make, read at a set time.
func storeOf(change func(*storedir.Store, *storedir.Stream)) *storedir.Store {
	now := time.Date(2026, 11, 27, 12, 0, 0, 0, time.UTC)
	store := &storedir.Store{Dir: "jetstream", ReadAt: now, Bytes: 1 << 30, Files: 10}
	s := storedir.Stream{Account: "A", Name: "S", Config: &storedir.Config{Replicas: 3, Retention: "limits", Compression: "none"}}
	s.Log = storedir.Log{Blocks: 10, BlockBytes: 80 << 20, BlockSize: 8 << 20, FirstBlock: 1, LastBlock: 10, LastBlockBytes: 1 << 20, LastWrite: now}
	s.Log.State = &storedir.State{Bytes: 1000, Written: now, Intact: true, Known: true, Msgs: 5}
	change(store, &s)
	store.Streams = append(store.Streams, s)
	return store
}

func groups(n int) []storedir.Group { return make([]storedir.Group, n) }

func TestStoreRules(t *testing.T) {
	plenty := Volume{Free: &system.Free{Bytes: 1 << 40}}
	for _, test := range []struct {
		name   string
		on     Volume
		change func(*storedir.Store, *storedir.Stream)
		want   []string
		status results.Status
	}{
		{"healthy", plenty, func(*storedir.Store, *storedir.Stream) {}, nil, results.Pass},
		{"800 groups, 4 slots: 4 s exactly", plenty, func(s *storedir.Store, _ *storedir.Stream) { s.Groups = groups(800) }, nil, results.Pass},
		{"801 groups, slots not known", plenty, func(s *storedir.Store, _ *storedir.Stream) { s.Groups = groups(801) }, []string{"groups-for-slots"}, results.Warn},
		{"801 groups, 4 slots", Volume{Slots: 4}, func(s *storedir.Store, _ *storedir.Stream) { s.Groups = groups(801) }, []string{"groups-for-slots"}, results.Fail},
		{"1,900 groups, 16 slots", Volume{Slots: 16}, func(s *storedir.Store, _ *storedir.Stream) { s.Groups = groups(1900) }, []string{"many-consumers"}, results.Warn},
		{"a full volume", Volume{Free: &system.Free{Bytes: 1 << 20, Size: 1 << 30}}, func(*storedir.Store, *storedir.Stream) {}, []string{"volume-full", "max-file-store"}, results.Fail},
		{"no inodes", Volume{Free: &system.Free{Bytes: 1 << 40, InodesKnown: true, Inodes: 9}}, func(*storedir.Store, *storedir.Stream) {}, []string{"volume-full"}, results.Fail},
		{"a million deletes", plenty, func(_ *storedir.Store, s *storedir.Stream) { s.Log.State.Deleted = 1_000_001 }, []string{"state-too-big"}, results.Warn},
		{"a million subjects, not more", plenty, func(_ *storedir.Store, s *storedir.Stream) { s.Log.State.Subjects = 1_000_000 }, nil, results.Pass},
		{"too many subjects to count, after a kill", plenty, func(_ *storedir.Store, s *storedir.Stream) {
			s.Log.State, s.Log.Counted = nil, &storedir.Counted{Msgs: 5_000_000, Last: 5_000_000}
		}, []string{"state-too-big"}, results.Warn},
		{"stale by hours", plenty, func(_ *storedir.Store, s *storedir.Stream) {
			s.Log.State.Written, s.Log.State.Outdated = s.Log.LastWrite.Add(-3*time.Hour), "behind"
		}, []string{"state-stale"}, results.Warn},
		{"two minutes behind, as live ones are", plenty, func(_ *storedir.Store, s *storedir.Stream) {
			s.Log.State.Written, s.Log.State.Outdated = s.Log.LastWrite.Add(-2*time.Minute), "behind"
		}, nil, results.Pass},
		{"damaged", plenty, func(_ *storedir.Store, s *storedir.Stream) { s.Log.State = &storedir.State{Outdated: "checksum"} }, []string{"state-damaged"}, results.Warn},
		{"the last block is gone", plenty, func(_ *storedir.Store, s *storedir.Stream) { s.Log.State.Lost = 1 }, []string{"messages-gone"}, results.Fail},
		{"an empty block between others", plenty, func(_ *storedir.Store, s *storedir.Stream) { s.Log.Empty = 1 }, []string{"messages-gone"}, results.Fail},
		{"behind its Raft snapshot, as in a catch-up", plenty, func(store *storedir.Store, s *storedir.Stream) {
			s.Group, store.Groups = "G", []storedir.Group{{Name: "G", Snapshot: &storedir.Snapshot{Intact: true, Stream: &storedir.SnapshotState{Last: 9}}}}
		}, []string{"block-gap"}, results.Warn},
		{"a work queue whose blocks have lost what was acknowledged", plenty, func(_ *storedir.Store, s *storedir.Stream) {
			s.Config.Retention, s.Config.Replicas, s.Log.State, s.Log.Counted = "workqueue", 1, nil, &storedir.Counted{Msgs: 1, Last: 8, Subjects: new(uint64)}
			s.Consumers = []storedir.Consumer{{State: &storedir.ConsumerState{DeliveredConsumer: 9, DeliveredStream: 9}}}
		}, nil, results.Pass},
		{"a file that may not be read", plenty, func(s *storedir.Store, _ *storedir.Stream) {
			s.Unread = storedir.List{Count: 1, Items: []storedir.Item{{Path: "A/streams/S/meta.inf", Why: "permission denied"}}}
		}, []string{"not-read"}, results.Inconclusive},
		{"a gap, and no state file", plenty, func(_ *storedir.Store, s *storedir.Stream) { s.Log.State, s.Log.Blocks = nil, 9 }, []string{"block-gap"}, results.Warn},
		{"a gap, and deletes", plenty, func(_ *storedir.Store, s *storedir.Stream) {
			s.Log.State.Outdated, s.Log.State.Deleted, s.Log.Blocks = "behind", 500, 9
		}, nil, results.Pass},
		{"a gap in a bucket", plenty, func(_ *storedir.Store, s *storedir.Stream) { s.Log.State, s.Log.Blocks, s.Config.Rollup = nil, 9, true }, nil, results.Pass},
		{"a key that was written anew", plenty, func(_ *storedir.Store, s *storedir.Stream) { s.KeyRewritten = true }, []string{"key-rewritten"}, results.Fail},
		{"a block that looks compressed", plenty, func(_ *storedir.Store, s *storedir.Stream) { s.Log.LikeCompressed = 1 }, []string{"block-like-compressed"}, results.Fail},
		{"tiny blocks", plenty, func(_ *storedir.Store, s *storedir.Stream) { s.Log.Blocks, s.Log.BlockSize = 5000, 32_000 }, []string{"small-blocks"}, results.Warn},
		{"encrypted", plenty, func(_ *storedir.Store, s *storedir.Stream) { s.Cipher, s.Log.Blocks = storedir.AES, 2000 }, []string{"encrypted-blocks"}, results.Warn},
		{"oversized", plenty, func(_ *storedir.Store, s *storedir.Stream) { s.Log.Oversized = 1 }, []string{"oversized-blocks"}, results.Warn},
		{"consumers", plenty, func(_ *storedir.Store, s *storedir.Stream) {
			s.Consumers = make([]storedir.Consumer, 1000)
			s.Consumers[7].StateBytes = 58 << 20
		}, []string{"many-consumers", "consumer-state-large"}, results.Warn},
		{"a damaged block", plenty, func(s *storedir.Store, _ *storedir.Stream) {
			s.Deep = &storedir.Deep{Damaged: 1, Damages: []storedir.Damage{{Path: "1.blk", Why: "checksum"}}}
		}, []string{"block-damaged"}, results.Fail},
		{"a block cut short at the end", plenty, func(s *storedir.Store, _ *storedir.Stream) {
			s.Deep = &storedir.Deep{Damaged: 1, Damages: []storedir.Damage{{Path: "9.blk", Why: "cut", Last: true}}}
		}, []string{"block-damaged"}, results.Warn},
		{"slow when read", plenty, func(s *storedir.Store, _ *storedir.Stream) {
			s.Deep = &storedir.Deep{Left: 3, LeftBytes: 3 << 20, Stopped: &storedir.Stopped{Path: "9.blk", Bytes: 9 << 20, First: 0.001, Last: 0.06}}
		}, []string{"read-stopped"}, results.Warn},
		{"two mounts", plenty, func(s *storedir.Store, _ *storedir.Stream) {
			s.Mounts = storedir.List{Count: 2, Items: []storedir.Item{{Path: "A", Why: "ext4 /dev/sdb"}, {Path: "B", Why: "tmpfs"}}}
		}, []string{"mounts"}, results.Warn},
		{"a snapshot", plenty, func(s *storedir.Store, _ *storedir.Stream) {
			s.Groups = []storedir.Group{{Name: "S-R3F-x", Snapshot: &storedir.Snapshot{}}}
		}, []string{"snapshot-damaged"}, results.Fail},
	} {
		t.Run(test.name, func(t *testing.T) {
			i := Inspect(storeOf(test.change), test.on)
			var got []string
			for _, f := range i.Findings {
				got = append(got, f.Name)
				if f.What == "" || f.Threshold == "" || f.Reason == "" || f.Source == "" || len(f.Now)+len(f.After) == 0 {
					t.Errorf("%s leaves something out: %+v", f.Name, f)
				}
			}
			if !slices.Equal(got, test.want) || i.Status != test.status {
				t.Errorf("%v, %v; want %v, %v", got, i.Status, test.want, test.status)
			}
		})
	}
}

// TestStopped: what was read until the stop is told with how to go on, and blocks that were
// counted stand in place of a state file that no start takes.
func TestStopped(t *testing.T) {
	subjects := uint64(7)
	i := Inspect(storeOf(func(store *storedir.Store, s *storedir.Stream) {
		store.Deep = &storedir.Deep{Blocks: 12, Records: 34567, Left: 3, LeftBytes: 3 << 20, Stopped: &storedir.Stopped{Path: "A/9.blk", Bytes: 9 << 20, First: 0.0015, Last: 0.0605}}
		s.Log.State.Outdated = "the last block has records that it does not know"
		s.Log.Counted = &storedir.Counted{Msgs: 4321, First: 8, Last: 4328, Subjects: &subjects}
	}), Volume{})
	var told bytes.Buffer
	if err := page.Write(&told, "text", i); err != nil {
		t.Fatal(err)
	}
	text := strings.Join(strings.Fields(told.String()), " ")
	for _, want := range []string{
		"stopped after 9.0 MiB, because the volume became slow: 3 blocks of 3.0 MiB were not read", "the last 20 reads of 128 KiB, 60.5 ms, is over twice that of the first 20, 1.5 ms",
		"lower --max-read", "A/9.blk", "34,567 records in 12 blocks", "4,321 8 4,328 7",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the page does not say %q:\n%s", want, told.String())
		}
	}
}

// TestIndexes: what waits in a stream is told with when the first of it is due.
func TestIndexes(t *testing.T) {
	i := Inspect(storeOf(func(store *storedir.Store, s *storedir.Stream) {
		now := store.ReadAt
		s.Log.Expiries = &storedir.Index{Bytes: 917, Count: 90, Next: now.Add(-3 * time.Minute), Last: 7777, Written: now.Add(-5 * time.Second)}
		s.Log.Schedules = &storedir.Index{Bytes: 60, Count: 4, Next: now.Add(time.Hour), Last: 7778, Written: now}
		s.Log.Sources = &storedir.Index{Bytes: 30, Count: 2, Last: 7779, Written: now}
	}), Volume{})
	for _, format := range []string{"text", "markdown"} {
		var told bytes.Buffer
		if err := page.Write(&told, format, i); err != nil {
			t.Fatal(err)
		}
		text := strings.Join(strings.Fields(strings.ReplaceAll(told.String(), "|", " ")), " ")
		for _, want := range []string{"messages with a TTL 90 3m ago 7,777 917 B 5 s", "scheduled messages 4 in 60m 7,778 60 B", "sources 2 7,779 30 B"} {
			if !strings.Contains(text, want) {
				t.Errorf("%s does not say %q:\n%s", format, want, told.String())
			}
		}
	}
}

// TestStoreCosts: bytes of what is read and written, and seconds by what a run measured,
// and by nothing else.
func TestStoreCosts(t *testing.T) {
	store := storeOf(func(s *storedir.Store, _ *storedir.Stream) { s.Groups = make([]storedir.Group, 500) })
	seconds := func(by Figures) map[string]float64 {
		all := map[string]float64{}
		for _, c := range Inspect(store, Volume{Run: by}).Costs {
			if c.Name == "restart-clean" && c.Bytes != 1000+8 || c.Name == "restart-killed" && c.Bytes != 80<<20 {
				t.Errorf("%s reads %d bytes", c.Name, c.Bytes)
			}
			if c.Seconds != nil {
				all[c.Name] = *c.Seconds
			}
			if (c.Seconds != nil) != (c.By != "") {
				t.Errorf("%s: %v by %q", c.Name, c.Seconds, c.By)
			}
		}
		return all
	}
	const bytes = float64(80 << 20)
	for name, test := range map[string]struct {
		by   Figures
		want map[string]float64
	}{
		"nothing":   {Figures{}, map[string]float64{}},
		"recovery":  {Figures{Recovery: 20e6}, map[string]float64{"restart-clean": 1008 / 20e6, "restart-killed": bytes / 20e6}},
		"elections": {Figures{Elections: 100}, map[string]float64{"election-storm": 5}},
		"writes":    {Figures{Write: 10e6}, map[string]float64{"catchup": bytes / 10e6}},
		"flushes":   {Figures{Write: 10e6, Flush: .02}, map[string]float64{"catchup": bytes / 10e6, "sync": 2 * .02, "full-state": 1000/10e6 + .02}},
	} {
		if diff := cmp.Diff(test.want, seconds(test.by), cmpopts.EquateApprox(1e-9, 0)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// TestNamesAreHarmless: what a name holds reaches neither the terminal nor a page nor a
// spreadsheet as anything but text.
func TestNamesAreHarmless(t *testing.T) {
	const evil = "\x1b[31mred\x07\xff\u202e|<b>`"
	i := Inspect(storeOf(func(store *storedir.Store, s *storedir.Stream) {
		s.Name, s.Account = evil, "=cmd"
		store.Dir = evil
		store.Leftovers = storedir.List{Count: 1, Items: []storedir.Item{{Path: evil, Why: "left"}}}
		store.Unread = store.Leftovers
		store.Groups = []storedir.Group{{Name: evil, Asset: evil}}
	}), Volume{})
	for _, format := range []string{"text", "json", "markdown", "csv"} {
		var told bytes.Buffer
		write := func() error { return page.Write(&told, format, i) }
		if format == "csv" {
			write = func() error { return i.CSV(&told) }
		}
		if err := write(); err != nil {
			t.Fatal(err)
		}
		if text := told.String(); strings.ContainsAny(text, "\x1b\x07") || format != "json" && strings.Contains(text, "\u202e") || !strings.Contains(text, "red") {
			t.Errorf("%s: %q", format, text)
		}
		if format == "markdown" && strings.Contains(told.String(), "<b>") {
			t.Error("HTML in Markdown")
		}
		if format == "csv" {
			rows, err := csv.NewReader(&told).ReadAll()
			if err != nil || len(rows) != 2 || rows[1][0] != "'=cmd" {
				t.Errorf("%v, %v", rows, err)
			}
		}
	}
	if err := page.Write(&bytes.Buffer{}, "junit", i); err == nil {
		t.Error("junit is taken")
	}
}

// TestEncryptedClear: good news of a store says what its encryption hides.
func TestEncryptedClear(t *testing.T) {
	for cipher, told := range map[storedir.Cipher]bool{storedir.Plain: false, storedir.AES: true} {
		i := Inspect(storeOf(func(_ *storedir.Store, s *storedir.Stream) { s.Cipher = cipher }), Volume{})
		if lines, _ := i.answer(); i.Status != results.Pass || strings.Contains(lines[0].Value, "nor a lost block") != told || !strings.Contains(lines[0].Value, "no trace") {
			t.Errorf("cipher %q: %v", cipher, lines)
		}
	}
}
