package storedir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
)

// VerifyStats summarizes the verification of blocks.
type VerifyStats struct {
	Blocks  int64 `json:"blocks"`
	Bytes   int64 `json:"bytes"`
	Records int64 `json:"records"`
	// EncryptedBlocks cannot be verified without the key.
	EncryptedBlocks int64 `json:"encrypted_blocks"`
	// Slowdown is set if verification stopped early. SkippedBlocks were then not read.
	Slowdown      *Slowdown `json:"slowdown,omitempty"`
	SkippedBlocks int64     `json:"skipped_blocks,omitempty"`
}

// verifyBlocks verifies the blocks of a plaintext log, newest first. If it can read all of them, it
// sets l.Counted.
func (r *reader) verifyBlocks(d directory, l *Log, blocks []blockFile, owner logOwner) {
	slices.SortFunc(blocks, func(a, b blockFile) int { return cmp.Compare(b.index, a.index) })
	deep, counter, complete := r.store.Deep, newMsgCounter(owner.config, r.store.ReadAt), true
	for _, b := range blocks {
		path := d.join(blockName(b.index))
		contents, offset, err := r.verifyBlock(d, b.index, owner)
		switch {
		case r.ctx.Err() != nil:
			return
		case errors.Is(err, fs.ErrNotExist):
			continue
		case errors.Is(err, errSlowdown):
			deep.SkippedBlocks++
			complete = false
			continue
		case isDamage(err):
			list := &r.store.DamagedBlocks
			// A kill during a write truncates the last record, unless the state file covers it.
			truncatedTail := errors.Is(err, errTruncated) && b.index == l.LastBlock
			if truncatedTail && (!l.Current() || offset >= b.size) {
				list = &r.store.Incomplete
			}
			list.add(path, fmt.Sprintf("%v at offset %d", err, offset))
		case err != nil:
			r.report(path, err)
			complete = false
			continue
		}
		deep.Blocks++
		deep.Bytes += b.size
		deep.Records += contents.records
		if contents.firstLength == ambiguousLength {
			l.AmbiguousBlocks++
		}
		if complete = complete && contents.records <= maxBlockRecords; complete {
			counter.add(contents)
		}
	}
	if complete {
		l.Counted = counter.totals(l.State)
	}
}

// verifyBlock returns the records of a block up to the first invalid one, with the results of
// scanBlock. It reads a damaged block twice, because a running server may be writing to it.
func (r *reader) verifyBlock(d directory, index uint64, owner logOwner) (contents blockContents, offset int64, err error) {
	if r.store.Deep.Slowdown != nil {
		return contents, 0, errSlowdown
	}
	name := blockName(index)
	scan := func(f file) (err error) {
		disableReadahead(f.File)
		contents = blockContents{}
		offset, err = scanBlock(throttledReader{r, f.File}, f.size(), owner.blockKey(index), contents.add)
		return err
	}
	firstErr := r.open(d, name, scan)
	if !isDamage(firstErr) {
		return contents, offset, firstErr
	}
	if before, err := d.root.Lstat(name); err == nil { // wait for the rest of a write
		r.persists(before, func() bool {
			now, err := d.root.Lstat(name)
			return err == nil && now.Size() == before.Size()
		})
	}
	firstOffset := offset
	err = r.open(d, name, scan)
	if errors.Is(firstErr, errTruncated) && errors.Is(err, errTruncated) && offset > firstOffset {
		err = nil // the block is growing
	}
	return contents, offset, err
}
