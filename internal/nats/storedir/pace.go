package storedir

import (
	"errors"
	"io"
	"slices"
	"time"
)

// Stopped says why blocks were not read to the end. The volume's own latency is taken from
// the reads of blocks themselves, since anything else that would show it is a write.
type Stopped struct {
	// Path is the block that was being read, Bytes how much was read of all blocks.
	Path  string `json:"path"`
	Bytes int64  `json:"bytes"`
	// First and Last are the medians of the first and of the last 20 reads of the volume,
	// in seconds.
	First float64 `json:"first_median"`
	Last  float64 `json:"last_median"`
}

const (
	// readSize is the most that one read of a block takes. The kernel is told not to read
	// ahead, or most reads would come out of memory and show nothing of the volume.
	readSize = 128 << 10
	// fromMemory is what a read takes at most that came out of the page cache: it does not
	// count. Disks that are as fast are far from slow.
	fromMemory  = 100 * time.Microsecond
	watchWindow = 20
	// watchSlack is how much slower the last reads must be besides twice as slow: healthy
	// disks differ by less from place to place, and one that is slower by that much no
	// longer meets the 10 ms of a replicated write.
	watchSlack = 10 * time.Millisecond
)

var errSlow = errors.New("the volume became slow")

// watch compares the last reads with the first ones, as the canary of check
// --allow-live does with its fsyncs.
type watch struct {
	first time.Duration // median; 0 until there are as many as a window
	last  []time.Duration
}

// slow adds a read and says whether the volume has become slow.
func (w *watch) slow(took time.Duration) bool {
	if took < fromMemory {
		return false
	}
	w.last = append(w.last, took)
	if len(w.last) < watchWindow {
		return false
	}
	w.last = w.last[len(w.last)-watchWindow:]
	if w.first == 0 {
		w.first, w.last = w.median(), nil
		return false
	}
	return w.median() > max(2*w.first, w.first+watchSlack)
}

func (w *watch) median() time.Duration {
	return slices.Sorted(slices.Values(w.last))[len(w.last)/2]
}

// paced reads no faster than the walk may, and ends when the volume has become slow.
type paced struct {
	w    *walk
	in   io.Reader
	path string
}

func (p paced) Read(to []byte) (int, error) {
	if err := p.w.ctx.Err(); err != nil {
		return 0, err
	}
	if p.w.store.Deep.Stopped != nil {
		return 0, errSlow
	}
	most := readSize
	if rate := p.w.opts.MaxRead; rate > 0 {
		most = int(min(rate, readSize)) // so that it pauses for a second at most
	}
	began := time.Now()
	n, err := p.in.Read(to[:min(len(to), most)])
	took := time.Since(began)
	p.w.paced += int64(n)
	p.w.progress()
	if n > 0 && p.w.watch.slow(took) {
		p.w.store.Deep.Stopped = &Stopped{p.path, p.w.paced, p.w.watch.first.Seconds(), p.w.watch.median().Seconds()}
		return 0, errSlow
	}
	if rate := p.w.opts.MaxRead; rate > 0 {
		due := time.Duration(float64(p.w.paced) / float64(rate) * float64(time.Second))
		if wait := due - time.Since(p.w.store.ReadAt); wait > 0 {
			select {
			case <-time.After(wait):
			case <-p.w.ctx.Done():
			}
		}
	}
	return n, err
}
