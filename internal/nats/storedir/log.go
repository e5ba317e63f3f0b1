package storedir

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"strconv"
	"strings"
	"time"
)

// store is what a log belongs to, a stream or a Raft group.
type store struct {
	name       string
	encrypted  bool
	maxMessage int64     // bytes
	config     *Config   // nil when it has no limits
	configured time.Time // when that was written
	// open decrypts what lies beside the blocks; nil without the key.
	open func(sealed []byte) ([]byte, error)
}

// msgs reads the log of a stream or a Raft group. Its directory is made before meta.inf, and only a purge moves it away.
func (w *walk) msgs(d folder, l *Log, of store) {
	if d.lacks("__msgs__") && d.lacks("__new_msgs__") {
		w.needs(d, "msgs", "meta.inf")
	}
	w.within(d, "msgs", func(d folder) { w.log(d, l, of) })
}

// log reads a directory of blocks.
func (w *walk) log(d folder, l *Log, of store) {
	var keys, state bool
	var blocks []block           // for --deep alone
	var unfinished []fs.FileInfo // to wait for these would make the listing old
	list := func(entry string, info fs.FileInfo) {
		base, ext, _ := strings.Cut(entry, ".")
		index, err := strconv.ParseUint(base, 10, 32)
		switch {
		case err == nil && ext == "blk" && !info.IsDir():
			b := block{index, info.Size(), info.ModTime()}
			l.add(b, of.maxMessage)
			if of.encrypted && b.size > 0 {
				_ = w.settled(d.below(base+".key"), func() error { return w.blockKey(d, base, of.name) })
			}
			if w.store.Deep != nil {
				blocks = append(blocks, b)
			}
		case err == nil && ext == "key" && !info.IsDir():
			l.EncryptedBlocks++
			keys = true
		case entry == "index.db":
			state = true
		case (entry == "thw.db" || entry == "sched.db") && !info.IsDir():
			w.indexes(d, l, entry, info)
		case strings.HasSuffix(entry, ".tmp") && len(unfinished) < batch:
			unfinished = append(unfinished, info)
		default:
			w.leftover(d, entry, info, blockLeftover(entry))
		}
	}
	empty := *l
	w.steady(d, ".", func() bool {
		*l, blocks, unfinished = empty, nil, nil
		w.each(d, list)
		return l.Missing() > 0 || d.lacks(blockName(l.LastBlock))
	})
	if last := blockName(l.LastBlock); !of.configured.IsZero() && l.LastBlock > 1 && l.LastBlockBytes == 0 { // a live server fills it at once
		info, err := d.root.Lstat(last)
		l.EmptyLast = err == nil && w.lasts(info, func() bool { now, err := d.root.Lstat(last); return err == nil && now.Size() == 0 })
	}
	for _, info := range unfinished {
		w.leftover(d, info.Name(), info, blockLeftover(info.Name()))
	}
	l.finish()
	encrypted := of.encrypted || keys
	if state {
		w.state(d, l, of, encrypted)
	}
	if !encrypted && of.config != nil && of.config.Compression != "none" && !l.Current() { // these tell their length themselves
		for index := max(l.FirstBlock+newestCompressed, l.LastBlock) - newestCompressed; index < l.LastBlock; index++ {
			if w.progress(); w.cutShort(d, held{index: index}) {
				l.Empty++
			}
		}
	}
	switch {
	case w.store.Deep != nil && encrypted:
		w.store.Deep.Encrypted += int64(len(blocks))
	case w.store.Deep != nil:
		if count := w.readBlocks(d, l, blocks, of); count != nil {
			l.Counted = count.result(l.State)
		}
	}
}

func blockLeftover(name string) string {
	switch {
	case strings.HasSuffix(name, ".blk.tmp"):
		return "a compression or an erase that did not finish"
	case strings.HasSuffix(name, ".new"):
		return "a compaction that did not finish"
	case strings.HasSuffix(name, ".tmp"), strings.HasPrefix(name, "index.db."):
		return "a write that did not finish"
	case strings.HasSuffix(name, ".idx"), strings.HasSuffix(name, ".fss"):
		return "an index of nats-server 2.9"
	}
	return streamLeftover(name)
}

// leastKey is the size of the smallest key of a block (minBlkKeySize in filestore.go).
const leastKey = 64

// blockKey says whether a block has its key. One from before the store had a key needs none: it stays in
// clear until the server reads it.
func (w *walk) blockKey(d folder, number, stream string) error {
	switch key, err := d.root.Lstat(number + ".key"); {
	case err == nil && key.Mode().IsRegular() && key.Size() < leastKey:
		return errShort
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	return w.tryRead(d, number+".blk", func(in opened, size int64) error {
		found, err := checkBlock(in, size, stream+"-"+number, func(record) bool { return false })
		if found != nil {
			return errMissing
		}
		return err
	})
}

func (w *walk) state(d folder, l *Log, of store, encrypted bool) {
	var s State
	var written time.Time
	lost := func(b held) bool { return of.keeps(b, l, written) && w.lacksBytes(d, b, l, of, encrypted) }
	err := w.read(d, "index.db", func(in opened, size int64) error {
		info, err := in.Stat()
		if err == nil {
			written = info.ModTime()
			s, err = readState(in, size, of.name, encrypted, lost)
		}
		if err == nil && encrypted && of.open != nil {
			err = s.decrypt(in, of.open, lost)
		}
		return err
	})
	switch s.Written = written; {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission):
		return
	case err != nil:
		s.Outdated = err.Error()
	default:
		w.outdated(d, l, &s, of, encrypted)
	}
	l.State = &s
}

// keeps says whether a server can have removed the messages of a stream's block only with a write to its last
// one. It needs none for those that expire, that new limits drop, and for the last message of a block.
func (of store) keeps(b held, l *Log, written time.Time) bool {
	return of.config != nil && b.msgs > 1 && of.configured.Sub(written) < copiedWithin && !of.expires(b, l)
}

// expires says whether the time of a block may be over. A start that finds all so begins again with 1.blk.
func (of store) expires(b held, l *Log) bool {
	c := of.config
	return l.Expiries != nil || l.Schedules != nil || c != nil && c.MaxAge > 0 && time.Since(b.first) >= c.MaxAge
}

// hides says whether a server may have removed blocks and left no trace in the last one: with replicas or
// persist_mode async its tombstones wait in memory (2.12), and limits that a state is over are newer than it.
func (c *Config) hides(s *State) bool {
	return c != nil && (c.Replicas > 1 || c.Persist == "async" || c.MaxMsgs > 0 && s.Msgs > uint64(c.MaxMsgs) || c.MaxBytes > 0 && s.MsgBytes > uint64(c.MaxBytes))
}

// So many blocks of a compressed stream are looked into, each with a read for a chunk: that is 1 MiB of messages.
const newestCompressed, mostChunks = 64, 64

// lacksBytes says whether a block is missing or cut short. A size tells that only of one that is not compressed.
func (w *walk) lacksBytes(d folder, b held, l *Log, of store, encrypted bool) bool {
	w.progress()
	info, err := d.root.Lstat(blockName(b.index))
	plain := of.config.Compression == "none" // and it may have had compression
	if err != nil || encrypted || plain && uint64(info.Size()) >= b.bytes || !plain && b.index+newestCompressed <= l.LastBlock {
		return errors.Is(err, fs.ErrNotExist)
	}
	return w.cutShort(d, b)
}

// cutShort says whether a block ends within a chunk, or is not compressed and smaller than its messages.
func (w *walk) cutShort(d folder, b held) (cut bool) {
	err := w.tryRead(d, blockName(b.index), func(in opened, size int64) error {
		notAhead(in.File)
		var head [len(compressed) + maxVarint]byte
		if _, err := in.ReadAt(head[:min(size, int64(len(head)))], 0); err != nil || string(head[:len(compressed)]) != compressed {
			cut = size >= minRecord && uint64(size) < b.bytes // empty ones are counted as such
			return err
		}
		_, n := binary.Uvarint(head[len(compressed):])
		at := int64(len(compressed) + max(n, 0))
		for range mostChunks { // of S2: a byte for its kind, three for its length
			if at+hashLength >= size {
				cut = at+hashLength > size
				break
			}
			if _, err := in.ReadAt(head[:4], at); err != nil {
				return err
			}
			at += 4 + int64(binary.LittleEndian.Uint32(head[:])>>8)
		}
		return nil
	})
	return err == nil && cut
}

// outdated finds whether a start would take the state file (recoverFullState). Where the log was written to
// since, deletes and limits may have taken any block but the last one.
func (w *walk) outdated(d folder, l *Log, s *State, of store, encrypted bool) {
	if late := l.LastWrite.Sub(s.Written); encrypted && late > time.Second { // no checksum can be read
		s.Outdated, s.Guessed, s.Lost = "the last block was written after it", true, 0
	}
	if !s.Known {
		return
	}
	name := blockName(s.lastBlock)
	var end [hashLength]byte
	var size int64
	err := w.tryRead(d, name, func(in opened, n int64) (err error) {
		if size = n; size >= hashLength {
			_, err = in.ReadAt(end[:], size-hashLength)
		}
		return err
	})
	var last int64
	if !of.expires(s.last, l) {
		last = 1
	}
	is := func(why string, lost int64) { s.Outdated, s.Lost, s.Guessed = why, lost, false }
	switch gone := errors.Is(err, fs.ErrNotExist); {
	case gone && l.Blocks == 0 && s.Msgs == 0:
	case l.LastBlock > s.lastBlock, !d.lacks(blockName(s.lastBlock + 1)): // that one is younger than the listing
		is("there are blocks after the last one it knows", 0)
	case gone:
		is("block "+name+", the last one it knows, is missing", max(last, s.Lost))
	case err != nil:
		w.unread(d.below(name), err)
	case end == s.checksum, encrypted && uint64(size) >= s.last.bytes:
		if s.Lost > 0 {
			is("blocks that it knows are missing or cut short", s.Lost)
		}
		if of.config.hides(s) {
			s.Lost, s.Absent = 0, s.Lost
		}
	case uint64(size) < s.last.bytes, size > 0 && end == [hashLength]byte{}:
		is("block "+name+", the last one it knows, is cut short or ends in zeros", last)
	default:
		is("the last block has records that it does not know", 0)
	}
}

func blockName(index uint64) string { return strconv.FormatUint(index, 10) + ".blk" }
