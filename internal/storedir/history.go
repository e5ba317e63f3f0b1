package storedir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Message is when a stream took a message, and how many bytes payload and headers have.
type Message struct {
	Seq  uint64
	At   time.Time
	Size int64
}

// History finds messages of a store's streams by their sequences. It reads the beginnings of blocks,
// and whole ones where it has to: no faster than it may, and until the volume becomes slow. Messages that were
// deleted and still lie in their block count as held.
type History struct {
	w    *walk
	root folder
}

// OpenHistory opens the store that Find returned. Its blocks are read at most at maxRead bytes/s, until
// ctx ends.
func OpenHistory(ctx context.Context, dir string, maxRead int64, progress func(files, bytes int64)) (*History, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	store := &Store{Dir: dir, ReadAt: time.Now(), Deep: &Deep{}}
	return &History{&walk{ctx: ctx, opts: Options{MaxRead: maxRead, Progress: progress}, store: store}, folder{root: root}}, nil
}

// Close closes the store.
func (h *History) Close() { h.root.close() }

// StreamHistory is that of one stream.
type StreamHistory struct {
	First, Last Message // their sizes may be missing

	of     *History
	dir    string // of its blocks
	name   string
	blocks []uint64
	begins map[int]Message // their first messages, as far as they were looked at
	read   map[int][]Message
	kept   int // messages in read
}

// mostHeld is how many messages of blocks that were read are held, some 40 MB.
const mostHeld = 1 << 20

// Stream is the history of a stream that is not encrypted; nil when it holds nothing. Where the state file
// does not say what it holds, its last block is read.
func (h *History) Stream(s Stream) (*StreamHistory, error) {
	one := &StreamHistory{
		of: h, dir: path.Join(s.Account, "streams", s.Name, "msgs"), name: s.Name,
		begins: map[int]Message{}, read: map[int][]Message{},
	}
	err := one.within(func(d folder) error {
		h.w.each(d, func(entry string, info fs.FileInfo) {
			base, isBlock := strings.CutSuffix(entry, ".blk")
			if index, err := strconv.ParseUint(base, 10, 32); err == nil && isBlock && !info.IsDir() {
				one.blocks = append(one.blocks, index)
			}
		})
		return h.w.ctx.Err()
	})
	slices.Sort(one.blocks)
	if err != nil || len(one.blocks) == 0 {
		return nil, err
	}
	if state := s.Log.State; s.Log.Current() && state.Msgs > 0 {
		one.First, one.Last = Message{Seq: state.First, At: state.FirstTime}, Message{Seq: state.Last, At: state.LastTime}
		return one, nil
	}
	one.First, err = one.begin(0)
	for i := len(one.blocks) - 1; err == nil && i >= 0 && one.Last.Seq == 0; i-- {
		var last []Message
		if last, err = one.block(i); len(last) > 0 {
			one.Last = last[len(last)-1]
		}
	}
	if err != nil || one.Last.Seq == 0 {
		return nil, err
	}
	return one, nil
}

func (s *StreamHistory) within(do func(folder) error) error {
	root, err := s.of.root.root.OpenRoot(s.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	d := folder{root, s.dir}
	defer d.close()
	return do(d)
}

// Find returns a message after one sequence and before another, near a third: the first one of a block
// where there is one, as that is read faster. Its Seq is 0 when nothing is held from near up to before.
func (s *StreamHistory) Find(after, before, near uint64) (Message, error) {
	at, err := s.blockOf(near)
	if err != nil {
		return Message{}, err
	}
	for _, i := range []int{at, at + 1} {
		if first, err := s.begin(i); err != nil || first.Seq > after && first.Seq < before {
			return first, err
		}
	}
	held, err := s.block(at)
	if i := from(held, near); err == nil && i < len(held) && held[i].Seq < before {
		return held[i], nil
	}
	return Message{}, err
}

// Next returns the first message from a sequence on; its Seq is 0 when there is none.
func (s *StreamHistory) Next(seq uint64) (Message, error) {
	at, err := s.blockOf(seq)
	if err != nil {
		return Message{}, err
	}
	held, err := s.block(at)
	if err != nil {
		return Message{}, err
	}
	if i := from(held, seq); i < len(held) {
		return held[i], nil
	}
	next, err := s.begin(at + 1)
	if next == beyond {
		next = Message{}
	}
	return next, err
}

// from is the place of the first message from a sequence on.
func from(held []Message, seq uint64) int {
	i, _ := slices.BinarySearchFunc(held, seq, func(m Message, seq uint64) int { return cmp.Compare(m.Seq, seq) })
	return i
}

// blockOf finds the block that a sequence lies in.
func (s *StreamHistory) blockOf(seq uint64) (int, error) {
	low, high := 0, len(s.blocks)
	for high-low > 1 {
		middle := (low + high) / 2
		first, err := s.begin(middle)
		if err != nil {
			return 0, err
		}
		if first.Seq <= seq {
			low = middle
		} else {
			high = middle
		}
	}
	return low, nil
}

// beyond stands for the message after the last one.
var beyond = Message{Seq: 1<<64 - 1}

// begin is the first message of a block, or of one after it when it has none.
func (s *StreamHistory) begin(i int) (first Message, err error) {
	if i >= len(s.blocks) {
		return beyond, nil
	}
	if first, looked := s.begins[i]; looked {
		return first, nil
	}
	if err = s.scan(i, func(m Message) bool { first = m; return false }); err == nil && first.Seq == 0 {
		first, err = s.begin(i + 1)
	}
	if err == nil {
		s.begins[i] = first
	}
	return first, err
}

// block is all that a block holds.
func (s *StreamHistory) block(i int) (held []Message, err error) {
	if held, read := s.read[i]; read {
		return held, nil
	}
	err = s.scan(i, func(m Message) bool { held = append(held, m); return len(held) < mostMessages })
	if err != nil {
		return nil, err
	}
	if s.kept += len(held); s.kept > mostHeld {
		clear(s.read)
		s.kept = len(held)
	}
	s.read[i] = held
	return held, nil
}

// scan reads the messages of a block until one is enough, or a record is wrong, as where the server
// writes at this moment. A block that is gone has none.
func (s *StreamHistory) scan(i int, take func(Message) (more bool)) error {
	file, last := blockName(s.blocks[i]), uint64(0)
	err := s.within(func(d folder) error {
		return s.of.w.tryRead(d, file, func(in opened, size int64) error {
			notAhead(in.File)
			_, err := checkBlock(paced{s.of.w, in.File, d.below(file)}, size, fmt.Sprintf("%s-%d", s.name, s.blocks[i]), func(r record) bool {
				if r.seq&notSequence != 0 || r.seq <= last {
					return true
				}
				last = r.seq
				return take(Message{r.seq, time.Unix(0, r.written).UTC(), r.payload})
			})
			return err
		})
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
