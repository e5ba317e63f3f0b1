package heap

import (
	"bufio"
	"io"
	"strconv"
	"strings"
)

// Stats is what Go's runtime says of the memory of a process, in bytes: the end of a heap
// profile that was taken with debug=1 (runtime.MemStats).
type Stats struct {
	HeapAlloc    int64 `json:"heap_alloc"`    // allocated and not freed, garbage included
	HeapInuse    int64 `json:"heap_inuse"`    // spans with at least one object
	HeapIdle     int64 `json:"heap_idle"`     // spans without one
	HeapReleased int64 `json:"heap_released"` // of these, what the system has back
	Stack        int64 `json:"stack"`
	Runtime      int64 `json:"runtime"` // the collector's and the allocator's own
	NextGC       int64 `json:"next_gc"` // the heap at which the next collection begins
	MaxRSS       int64 `json:"max_rss"` // the largest resident memory so far; 0 where it is not told
}

// maxText bounds a profile in text, of which one line at a time is held.
const maxText = 256 << 20

// ReadStats reads the runtime's figures from a profile in text. It says whether they are
// in it.
func ReadStats(r io.Reader) (s Stats, found bool) {
	in := bufio.NewScanner(io.LimitReader(r, maxText))
	in.Buffer(nil, 1<<20)
	for in.Scan() {
		name, value, ok := strings.Cut(strings.TrimPrefix(in.Text(), "# "), " = ")
		if !ok {
			continue
		}
		value, _, _ = strings.Cut(value, " / ") // in use, of what the system gave
		n, err := strconv.ParseInt(value, 10, 64)
		if err != nil || n < 0 {
			continue
		}
		switch name {
		case "HeapAlloc":
			s.HeapAlloc, found = n, true
		case "HeapInuse":
			s.HeapInuse = n
		case "HeapIdle":
			s.HeapIdle = n
		case "HeapReleased":
			s.HeapReleased = n
		case "Stack":
			s.Stack = n
		case "MSpan", "MCache", "BuckHashSys", "GCSys", "OtherSys":
			s.Runtime += n
		case "NextGC":
			s.NextGC = n
		case "MaxRSS":
			s.MaxRSS = n
		}
	}
	return s, found && in.Err() == nil
}

// Part is a part of resident memory.
type Part struct {
	Name  string `json:"name"`
	Title string `json:"title"`
	Bytes int64  `json:"bytes"`
}

// Resident says what resident memory of so many bytes is made of, the profile first. With
// 0 bytes it is what the runtime's figures make together, and without those nothing is
// known. The figures are of moments that lie apart, so a part may be a little below 0.
func (p *Profile) Resident(resident int64, s *Stats) []Part {
	parts := []Part{{"profile", "in the profile: alive at the last finished collection", p.Bytes}}
	known := p.Bytes
	add := func(name, title string, bytes int64) {
		parts = append(parts, Part{name, title, bytes})
		known += bytes
	}
	switch {
	case s == nil && resident <= 0:
		return nil
	case s == nil:
		add("outside", "not in the profile: allocated since, freed and not given back, stacks, the program", resident-known)
		return parts
	}
	add("since", "allocated since that collection, garbage included", s.HeapAlloc-p.Bytes)
	add("fragments", "gaps between objects", s.HeapInuse-s.HeapAlloc)
	add("freed", "freed, and not yet given back to the system", s.HeapIdle-s.HeapReleased)
	add("stacks", "stacks of goroutines", s.Stack)
	add("runtime", "the collector's and the allocator's own", s.Runtime)
	if resident > 0 {
		add("rest", "the program, and what changed between the figures", resident-known)
	}
	return parts
}
