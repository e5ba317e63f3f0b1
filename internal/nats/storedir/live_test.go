//go:build !windows

// These tests move and remove open files, which Windows does not allow.

package storedir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Changes that a running server makes during the read are neither damage nor leftovers.
func TestConcurrentChanges(t *testing.T) {
	const stream, consumer, group = "A/streams/S", "A/streams/S/obs/C", "SYS/_js_/G"
	purge := func(dir string) error {
		msgs, old := dir+"/msgs", dir+"/__msgs__"
		return errors.Join(os.Rename(msgs, old), os.Mkdir(msgs, 0o700), os.RemoveAll(old))
	}
	moveAway := func(dir string) error { return os.Rename(dir, t.TempDir()+"/deleted") }
	for name, test := range map[string]struct {
		trigger string // an invalid file; the change happens as soon as it has been listed
		target  string
		change  func(string) error
	}{
		"consumer state written": {consumer + "/o.dat.tmp", consumer + "/o.dat.tmp", os.Remove},
		"block compressed":       {stream + "/msgs/1.blk.tmp", stream + "/msgs/1.blk.tmp", os.Remove},
		"stream purged":          {stream + "/msgs/1.blk", stream, purge},
		"stream deleted":         {stream + "/msgs/1.blk", stream, moveAway},
		"consumer deleted":       {consumer + "/o.dat", consumer, moveAway},
		"Raft log purged":        {group + "/msgs/index.db", group, purge},
		"Raft group deleted":     {group + "/msgs/1.blk", group, moveAway},
	} {
		t.Run(name, func(t *testing.T) {
			dir, large := storeWithBlocks(t, 1), strings.Repeat("x", 5000)
			writeFiles(t, dir, map[string]string{consumer + "/meta.inf": "{}", group + "/meta.inf": "{}", group + "/msgs/1.blk": "", "SYS/_js_/_meta_/peers.idx": "\x00\x00\x00\x00\x00\x00\x00\x00"})
			must(t, os.WriteFile(filepath.Join(dir, test.trigger), []byte(large), 0o600))
			changed := false
			store := mustRead(t, dir, Options{Deep: true, Progress: func(_, bytes int64) {
				if !changed && bytes >= int64(len(large)) {
					changed = true
					must(t, test.change(filepath.Join(dir, test.target)))
				}
			}})
			if wantNoProblems(t, store); !changed || len(store.Streams) > 1 {
				t.Errorf("changed = %v, streams = %+v", changed, store.Streams)
			}
		})
	}
}

func TestListingIsRepeatedWhenBlocksChange(t *testing.T) {
	dir := t.TempDir() + "/msgs"
	writeFiles(t, filepath.Dir(dir), map[string]string{"msgs/1.blk": "x", "msgs/3.blk": "x", "msgs/5.blk": "x"})
	r, d := openDir(t, dir)
	r.opts.Progress = func(int64, int64) {
		for from, to := range map[string]string{"/1.blk": "/7.blk", "/3.blk": "/8.blk", "/5.blk": "/9.blk"} {
			_ = os.Rename(dir+from, dir+to) // succeeds only once
		}
	}
	var l Log
	if r.listBlocks(d, &l, logOwner{}); l.FirstBlock != 7 || l.Blocks != 3 || r.store.Files != 3 {
		t.Errorf("got %+v and %d files, want blocks 7 to 9", l, r.store.Files)
	}
}

func TestBlocksVanish(t *testing.T) {
	const blocks = 3 * listBatch
	for _, afterFiles := range []int64{listBatch, blocks + 2} { // during and after the listing
		dir, calls := storeWithBlocks(t, blocks), 0
		store := mustRead(t, dir, Options{Deep: true, Progress: func(files, _ int64) {
			if files < afterFiles {
				return
			}
			if calls++; calls == 10 {
				for i := range uint64(blocks) {
					must(t, os.Remove(filepath.Join(dir, "A/streams/S/msgs", blockName(i+1))))
				}
			}
		}})
		if wantNoProblems(t, store); store.Deep.Blocks > 10 {
			t.Errorf("verified %d blocks, although they were removed", store.Deep.Blocks)
		}
	}
}

func TestLastBlockChangesBetweenReads(t *testing.T) {
	valid := emptyRecord("S-1")
	short, corrupt := valid[:10], valid[:minRecordSize-1]+string([]byte{^valid[minRecordSize-1]})
	for name, test := range map[string]struct {
		first, second       string
		incomplete, damaged int64
	}{
		"write completes":     {short, valid, 0, 0},
		"writes continue":     {short, valid + short, 0, 0},
		"write interrupted":   {short, short, 1, 0},
		"corrupt":             {corrupt, corrupt, 0, 1},
		"corrupt second read": {short, valid + corrupt, 0, 1},
	} {
		dir, replaced := t.TempDir(), false
		writeFiles(t, dir, map[string]string{"1.blk": valid + test.first, "next": valid + test.second})
		r, d := openDir(t, dir)
		r.opts.Progress = func(int64, int64) {
			if !replaced { // the first read has the old file open
				replaced = true
				must(t, os.Rename(dir+"/next", dir+"/1.blk"))
			}
		}
		r.verifyBlocks(d, &Log{LastBlock: 1}, []blockFile{{index: 1}}, logOwner{name: "S"})
		if r.store.Incomplete.Count != test.incomplete || r.store.DamagedBlocks.Count != test.damaged {
			t.Errorf("%s: incomplete %+v, damaged %+v", name, r.store.Incomplete, r.store.DamagedBlocks)
		}
	}
}
