package storedir

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/klauspost/compress/s2"
)

// TestWorkUnderWay: what a live server does while a stream is read is neither left over nor lost.
func TestWorkUnderWay(t *testing.T) {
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
		done := false
		store := read(t, dir, Options{Deep: true, Progress: func(_, bytes int64) {
			if !done && bytes >= int64(len(large)) {
				done = true
				if err := test.work(filepath.Join(dir, "A", "streams", "S")); err != nil {
					t.Skip(err) // Windows moves no open directory
				}
			}
		}})
		if !done || store.Leftovers.Count+store.Unread.Count > 0 || len(store.Streams) > 1 || len(store.Streams) == 1 && store.Streams[0].Log.Blocks > 0 {
			t.Errorf("%s: done %v, %+v", name, done, store)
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
