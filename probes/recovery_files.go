package probes

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// measureFiles adds up what a recovery has to read: after a kill everything;
// after a clean stop no block but the last of each stream, and of stores alone
// that only when it is encrypted (a whole server reads its last message, and the
// block with it).
func (n *node) measureFiles() error {
	last := map[string]int{} // block by directory
	err := eachFile(n.files(), func(path string, _ int64) {
		if block, ok := blockOf(path); ok {
			last[filepath.Dir(path)] = max(last[filepath.Dir(path)], block)
		}
	})
	lastIsRead := n.probe.Cipher != "none" || !n.ofStores()
	return errors.Join(err, eachFile(n.files(), func(path string, size int64) {
		block, ok := blockOf(path)
		if !ok || n.probe.State == "killed" || block == last[filepath.Dir(path)] && lastIsRead {
			n.toRead += size
		}
	}))
}

// eachFile visits the regular files below dir with their sizes.
func eachFile(dir string, visit func(path string, size int64)) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			visit(path, info.Size())
		}
		return err
	})
}

// blockOf is the number of the block that a file is of, its key included.
func blockOf(path string) (int, bool) {
	name, ext := filepath.Base(path), filepath.Ext(path)
	number, err := strconv.Atoi(strings.TrimSuffix(name, ext))
	return number, err == nil && (ext == ".blk" || ext == ".key")
}

// ofStore is how long a restart would take with store-size bytes in the streams,
// when this one took so long. After a kill all of them are read; after a clean
// stop one block of each stream, however many there are.
func (n *node) ofStore(took time.Duration) time.Duration {
	if n.probe.State == "clean" {
		return took
	}
	times := float64(n.probe.StoreSize) / float64(int64(n.probe.Streams)*int64(n.probe.Stored))
	return n.empty + time.Duration(times*float64(max(0, took-n.empty)))
}
