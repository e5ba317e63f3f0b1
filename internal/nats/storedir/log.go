package storedir

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"strconv"
	"strings"
	"time"
)

// logOwner is the stream or Raft group that a log belongs to.
type logOwner struct {
	name       string
	encrypted  bool
	config     *Config // nil for a Raft group, or if unknown
	configTime time.Time
}

// blockFile is the index and size in bytes of a message block file, INDEX.blk.
type blockFile struct {
	index uint64
	size  int64
}

// blockName returns the file name of a message block, such as "7.blk".
func blockName(index uint64) string { return strconv.FormatUint(index, 10) + ".blk" }

// blockKey returns the checksum key for the records of a block.
func (o logOwner) blockKey(index uint64) string { return o.name + "-" + strconv.FormatUint(index, 10) }

const (
	// minKeySize is the smallest valid key file in bytes (minBlkKeySize in filestore.go).
	minKeySize = 64
	// Without Options.Deep, only the newest blocks of a compressed stream are checked for
	// truncation, and only if they have few chunks. Each chunk (1 MiB of messages) takes one read.
	compressedBlocksChecked = 64
	maxChunks               = 64
)

// readLog reads the msgs subdirectory of d. nats-server creates it before meta.inf, and only a
// purge moves it away.
func (r *reader) readLog(d directory, l *Log, owner logOwner) {
	purging := func() bool { return !d.missing("__msgs__") || !d.missing("__new_msgs__") }
	if l.Purging = purging(); !l.Purging {
		r.report(d.join("msgs"), r.requireFile(d, "msgs", "meta.inf"))
	}
	r.enter(d, "msgs", func(d directory) {
		blocks := r.listBlocks(d, l, owner)
		owner.encrypted = owner.encrypted || l.EncryptedBlocks > 0
		r.readState(d, l, owner)
		compressed := owner.config != nil && owner.config.Compression != "none"
		if !owner.encrypted && compressed && !l.Current() {
			for i := max(l.FirstBlock+compressedBlocksChecked, l.LastBlock) - compressedBlocksChecked; i < l.LastBlock; i++ {
				if r.isTruncated(d, blockEntry{index: i}) {
					l.EmptyBlocks++
				}
			}
		}
		if r.opts.Deep && owner.encrypted {
			r.store.Deep.EncryptedBlocks += l.Blocks
		} else if r.opts.Deep {
			r.verifyBlocks(d, l, blocks, owner)
		}
	})
	l.Purging = l.Purging || purging()
}

// listBlocks fills l from the entries of d. It returns the blocks only with Options.Deep.
func (r *reader) listBlocks(d directory, l *Log, owner logOwner) (blocks []blockFile) {
	var temporary []fs.FileInfo // checked last, because waiting for them would outdate the listing
	initial := *l
	r.readStable(d, ".", func() bool {
		*l, blocks, temporary = initial, nil, nil
		r.list(d, func(name string, info fs.FileInfo) {
			base, ext, _ := strings.Cut(name, ".")
			index, err := strconv.ParseUint(base, 10, 32)
			switch numbered := err == nil && !info.IsDir(); {
			case numbered && ext == "blk":
				l.addBlock(index, info)
				if owner.encrypted && info.Size() > 0 {
					r.report(d.join(base+".key"), r.retry(func() error { return r.checkKey(d, index, owner) }))
				}
				if r.opts.Deep {
					blocks = append(blocks, blockFile{index, info.Size()})
				}
			case numbered && ext == "key":
				l.EncryptedBlocks++
			case name == "index.db":
			case name == "thw.db", name == "sched.db":
				l.HasTimers = true
			case strings.HasSuffix(name, ".tmp") && len(temporary) < listBatch:
				temporary = append(temporary, info)
			default:
				r.addLeftover(d, info)
			}
		})
		return l.Gaps() > 0 || d.missing(blockName(l.LastBlock))
	})
	for _, info := range temporary {
		r.addLeftover(d, info)
	}
	if l.Blocks > 0 && l.LastBlockBytes < minRecordSize {
		l.EmptyBlocks--
	}
	return blocks
}

// addBlock updates the totals and the first and last block of l with a block file.
func (l *Log) addBlock(index uint64, info fs.FileInfo) {
	l.Blocks++
	l.BlockBytes += info.Size()
	if l.Blocks == 1 || index < l.FirstBlock {
		l.FirstBlock = index
	}
	if index >= l.LastBlock {
		l.LastBlock, l.LastBlockBytes, l.LastWrite = index, info.Size(), info.ModTime()
	}
	if info.Size() < minRecordSize {
		l.EmptyBlocks++
	}
}

// checkKey returns an error if the key file of a block is missing or truncated. A block written
// before encryption was enabled needs no key: it stays plaintext until the server loads it.
func (r *reader) checkKey(d directory, index uint64, owner logOwner) error {
	switch info, err := d.root.Lstat(strconv.FormatUint(index, 10) + ".key"); {
	case err == nil && info.Mode().IsRegular() && info.Size() < minKeySize:
		return errTruncated
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	_, err := r.firstRecord(d, index, owner)
	if isDamage(err) {
		return errMissing
	}
	return err
}

// firstRecord returns the first record of a plaintext block, or zero if the block is empty.
func (r *reader) firstRecord(d directory, index uint64, owner logOwner) (first record, err error) {
	err = r.open(d, blockName(index), func(f file) error {
		_, err := scanBlock(f, f.size(), owner.blockKey(index), func(rec record) bool { first = rec; return false })
		return err
	})
	return first, err
}

// readState reads index.db and compares it with the blocks.
func (r *reader) readState(d directory, l *Log, owner logOwner) {
	err := r.retry(func() error {
		return r.open(d, "index.db", func(f file) (err error) {
			written := f.info.ModTime()
			l.State, err = decodeState(f, f.size(), owner.name, owner.encrypted, func(b blockEntry) bool {
				return owner.mustKeep(b, l, written) && r.isMissingOrTruncated(d, b, l, owner.config)
			})
			if err == nil {
				l.State.Written = written
			}
			return err
		})
	})
	switch {
	case err != nil:
		r.reportTo(&r.store.DamagedStates, d.join("index.db"), err)
	case owner.encrypted:
		l.State.Stale = l.LastWrite.Sub(l.State.Written) > copySkew
	default:
		r.compareLastBlock(d, l, owner)
	}
}

// mustKeep reports whether the server can remove block b only by appending tombstones to the last
// block. It writes none for expired messages, new limits, or the only message of a block.
func (o logOwner) mustKeep(b blockEntry, l *Log, stateTime time.Time) bool {
	configUnchanged := o.config != nil && o.configTime.Sub(stateTime) < copySkew
	return configUnchanged && b.msgs > 1 && !o.mayExpire(b, l)
}

// mayExpire reports whether messages of b may have expired. If all have, a restart begins again at 1.blk.
func (o logOwner) mayExpire(b blockEntry, l *Log) bool {
	pastMaxAge := o.config != nil && o.config.MaxAge > 0 && time.Since(b.firstTime) >= o.config.MaxAge
	return l.HasTimers || pastMaxAge
}

// mayRemoveSilently reports whether the server may have removed blocks without changing the last
// one. Since 2.12, replicated and async streams buffer their tombstones; and limits that the state
// exceeds were lowered after it was written.
func (c *Config) mayRemoveSilently(s *State) bool {
	if c == nil {
		return false
	}
	overMaxMsgs := c.MaxMsgs > 0 && s.Msgs > uint64(c.MaxMsgs)
	overMaxBytes := c.MaxBytes > 0 && s.Bytes > uint64(c.MaxBytes)
	overLimit := overMaxMsgs || overMaxBytes
	return c.Replicas > 1 || c.PersistMode == "async" || overLimit
}

// isMissingOrTruncated reports whether a block listed in the state file is gone or has lost data.
// In a compressed stream, only the newest blocks are checked for truncation.
func (r *reader) isMissingOrTruncated(d directory, b blockEntry, l *Log, c *Config) bool {
	r.progress()
	info, err := d.root.Lstat(blockName(b.index))
	switch {
	case err != nil:
		return errors.Is(err, fs.ErrNotExist)
	case c.Compression == "none": // a short block may have been compressed under an earlier configuration
		return uint64(info.Size()) < b.bytes && r.isTruncated(d, b)
	}
	return b.index+compressedBlocksChecked > l.LastBlock && r.isTruncated(d, b)
}

// isTruncated reports whether a compressed block ends within a chunk, or an uncompressed block is
// smaller than its messages.
func (r *reader) isTruncated(d directory, b blockEntry) (truncated bool) {
	r.progress()
	err := r.open(d, blockName(b.index), func(f file) error {
		disableReadahead(f.File)
		var buf [len(compressedMagic) + binary.MaxVarintLen64]byte
		if _, err := f.ReadAt(buf[:min(f.size(), int64(len(buf)))], 0); err != nil {
			return err
		}
		if string(buf[:len(compressedMagic)]) != compressedMagic {
			truncated = f.size() >= minRecordSize && uint64(f.size()) < b.bytes // listBlocks counts empty blocks
			return nil
		}
		_, n := binary.Uvarint(buf[len(compressedMagic):])
		offset, end := int64(len(compressedMagic)+max(n, 0)), f.size()-checksumSize
		for chunk := 0; chunk < maxChunks && offset < end; chunk++ {
			if _, err := f.ReadAt(buf[:4], offset); err != nil { // S2 chunk header: 1 byte type, 3 bytes length
				return err
			}
			offset += 4 + int64(binary.LittleEndian.Uint32(buf[:])>>8)
		}
		truncated = offset > end
		return nil
	})
	if isIOError(err) {
		r.report(d.join(blockName(b.index)), err)
	}
	return err == nil && truncated
}

// compareLastBlock decides whether a restart would accept the state file (recoverFullState in
// filestore.go), and corrects its LostBlocks: if the log was written to afterwards, deletes and
// limits may have removed any block but the last.
func (r *reader) compareLastBlock(d directory, l *Log, owner logOwner) {
	s := l.State
	var checksum [checksumSize]byte
	var size int64
	err := r.open(d, blockName(s.lastBlock), func(f file) (err error) {
		if size = f.size(); size >= checksumSize {
			_, err = f.ReadAt(checksum[:], size-checksumSize)
		}
		return eofAsTruncated(err)
	})
	var lastLost int64
	if !owner.mayExpire(s.lastEntry, l) {
		lastLost = 1
	}
	switch missing := errors.Is(err, fs.ErrNotExist); {
	case missing && l.Blocks == 0 && s.Msgs == 0:
	case l.LastBlock > s.lastBlock, !d.missing(blockName(s.lastBlock + 1)), isDamage(err): // changed since
		s.Stale, s.LostBlocks = true, 0
	case missing:
		s.Stale, s.LostBlocks = true, max(s.LostBlocks, lastLost)
	case err != nil:
		r.report(d.join(blockName(s.lastBlock)), err)
		s.Stale, s.LostBlocks = true, 0
	case checksum == s.lastChecksum:
		s.Stale = s.LostBlocks > 0
		if owner.config.mayRemoveSilently(s) {
			s.LostBlocks, s.AbsentBlocks = 0, s.LostBlocks
		}
	case uint64(size) < s.lastEntry.bytes, size > 0 && checksum == [checksumSize]byte{}: // truncated or zeroed
		s.Stale, s.LostBlocks = true, lastLost
	default: // appended to
		s.Stale, s.LostBlocks = true, 0
	}
}
