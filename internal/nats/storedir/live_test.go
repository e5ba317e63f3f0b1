package storedir

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
)

// TestWorkUnderWay: what a live server does while a stream is read is neither left over nor lost.
func TestWorkUnderWay(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows cannot move or remove an open file")
	}
	remove := func(name string) func(string) error {
		return func(stream string) error { return os.RemoveAll(filepath.Join(stream, name)) }
	}
	purge := func(stream string) error {
		msgs, old := filepath.Join(stream, "msgs"), filepath.Join(stream, "__msgs__")
		return errors.Join(os.Rename(msgs, old), os.Mkdir(msgs, 0o700), os.RemoveAll(old))
	}
	for name, test := range map[string]struct {
		file string // the work is done as soon as the bytes of this file are counted
		work func(stream string) error
	}{
		"a state is written":  {"obs/C/o.dat.tmp", remove("obs/C/o.dat.tmp")},
		"a block is packed":   {"msgs/1.blk.tmp", remove("msgs/1.blk.tmp")},
		"a stream is purged":  {"msgs/1.blk", purge},
		"a stream is deleted": {"msgs/1.blk", remove("")},
	} {
		dir := t.TempDir()
		large := string(bytes.Repeat([]byte("x"), 5000))
		plant(t, dir, map[string]string{"A/streams/S/meta.inf": "{}", "A/streams/S/" + test.file: large})
		if err := os.MkdirAll(filepath.Join(dir, "A", "streams", "S", "msgs"), 0o700); err != nil {
			t.Fatal(err)
		}
		done := false
		store := read(t, dir, Options{Deep: true, Progress: func(_, bytes int64) {
			if !done && bytes >= int64(len(large)) {
				done = true
				if err := test.work(filepath.Join(dir, "A", "streams", "S")); err != nil {
					t.Fatal(err)
				}
			}
		}})
		if !done || store.Leftovers.Count+store.Unread.Count > 0 || len(store.Streams) > 1 || len(store.Streams) == 1 && store.Streams[0].Log.Blocks > 0 {
			t.Errorf("%s: done %v, %+v", name, done, store)
		}
	}
}

// TestBlocksMoveOn: where all blocks that were listed are gone when they are looked at, the log is listed again.
func TestBlocksMoveOn(t *testing.T) {
	dir := t.TempDir()
	plant(t, dir, map[string]string{"A/streams/S/meta.inf": "{}", "A/streams/S/msgs/1.blk": "x", "A/streams/S/msgs/3.blk": "x", "A/streams/S/msgs/5.blk": "x"})
	msgs := filepath.Join(dir, "A", "streams", "S", "msgs")
	if err := os.Chtimes(msgs, time.Time{}, time.Now().Add(-time.Minute)); err != nil {
		t.Fatal(err)
	}
	root, err := os.OpenRoot(msgs)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	var l Log
	w := &walk{ctx: t.Context(), store: &Store{}}
	w.opts.Progress = func(int64, int64) { // after the first was looked at, which is gone then
		for old, now := range map[string]string{"1.blk": "7.blk", "3.blk": "8.blk", "5.blk": "9.blk"} {
			_ = os.Rename(filepath.Join(msgs, old), filepath.Join(msgs, now)) // once
		}
	}
	if w.log(folder{root: root}, &l, store{}); l.FirstBlock != 7 || l.Blocks != 3 || w.store.Files != 3 {
		t.Errorf("%+v, %d files", l, w.store.Files)
	}
}

// TestWriteUnderWay: a record that is cut short at the end, and at a later place when it is read again, is no damage.
// One that is wrong is, also where each reading finds another.
func TestWriteUnderWay(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows cannot move or remove an open file")
	}
	one := make([]byte, minRecord-hashLength)
	one[0] = minRecord
	hash, err := newHash("S-1")
	if err != nil {
		t.Fatal(err)
	}
	hash.Write(one[4:20])
	record := string(hash.Sum(one))
	cut, wrong := record[:10], record[:minRecord-1]+string([]byte{^record[minRecord-1]})
	for ends, want := range map[[2]string]int64{{cut, record + cut}: 0, {cut, cut}: 1, {cut, record + wrong}: 1, {wrong, record + wrong}: 1, {wrong, record + cut}: 1} {
		dir, reads := t.TempDir(), 0
		plant(t, dir, map[string]string{"1.blk": record + ends[0]})
		root, err := os.OpenRoot(dir)
		if err != nil {
			t.Fatal(err)
		}
		w := &walk{ctx: t.Context(), store: &Store{Deep: &Deep{}}}
		w.opts.Progress = func(int64, int64) {
			if reads++; reads == 1 { // the first reading has the old file
				plant(t, dir, map[string]string{"new": record + ends[1]})
				if err := os.Rename(filepath.Join(dir, "new"), filepath.Join(dir, "1.blk")); err != nil {
					t.Fatal(err)
				}
			}
		}
		w.readBlocks(folder{root: root}, &Log{LastBlock: 1}, []block{{index: 1}}, store{name: "S"})
		if root.Close(); w.store.Deep.Damaged != want || reads == 0 {
			t.Errorf("%q: %+v", ends, w.store.Deep)
		}
	}
}

// TestAfterRestore: the directory in which a restore was staged stays, and counts only by what is in it.
func TestAfterRestore(t *testing.T) {
	dir := t.TempDir()
	plant(t, dir, map[string]string{"A/streams/S/meta.inf": "{}", "A/__snapshots__/left/meta": "x"})
	if err := os.MkdirAll(filepath.Join(dir, "B", "__snapshots__"), 0o700); err != nil {
		t.Fatal(err)
	}
	if l := read(t, dir, Options{}).Leftovers; l.Count != 1 || l.Items[0].Path != "A/__snapshots__/left" {
		t.Errorf("%+v", l)
	}
}

// TestBlockWithoutEnd: a small block of sound records is not unpacked for ever.
func TestBlockWithoutEnd(t *testing.T) {
	one := make([]byte, 1<<20-hashLength)
	binary.LittleEndian.PutUint32(one, 1<<20)
	hash, err := newHash("S-1")
	if err != nil {
		t.Fatal(err)
	}
	hash.Write(one[4:20])
	hash.Write(one[recordHead:])
	var packed bytes.Buffer
	out := s2.NewWriter(&packed)
	_, err = out.Write(hash.Sum(one))
	if err = errors.Join(err, out.Close()); err != nil {
		t.Fatal(err)
	}
	block := append([]byte(compressed+"\x00"), bytes.Repeat(packed.Bytes(), 1000)...)
	if found, err := checkBlock(bytes.NewReader(block), int64(len(block)), "S-1", func(record) bool { return true }); !errors.Is(err, errTooLarge) {
		t.Errorf("%d bytes: %+v, %v", len(block), found, err)
	}
}
