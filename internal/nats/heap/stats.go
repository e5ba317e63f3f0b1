package heap

import (
	"bufio"
	"io"
	"strconv"
	"strings"
)

// Stats is a subset of runtime.MemStats in bytes, as printed at the end of a heap profile with debug=1.
type Stats struct {
	HeapAlloc    int64 `json:"heap_alloc"`    // allocated and not freed, garbage included
	HeapInuse    int64 `json:"heap_inuse"`    // spans with at least one object
	HeapIdle     int64 `json:"heap_idle"`     // empty spans
	HeapReleased int64 `json:"heap_released"` // idle spans returned to the OS
	Stack        int64 `json:"stack"`
	Runtime      int64 `json:"runtime"` // garbage collector and allocator metadata
}

// maxTextBytes limits the bytes read from a text profile.
const maxTextBytes = 256 << 20

// ReadStats parses the statistics in a text profile, and reports whether it found them.
func ReadStats(r io.Reader) (s Stats, found bool) {
	in := bufio.NewScanner(io.LimitReader(r, maxTextBytes))
	in.Buffer(nil, 1<<20)
	for in.Scan() {
		name, value, ok := strings.Cut(strings.TrimPrefix(in.Text(), "# "), " = ")
		if !ok {
			continue
		}
		value, _, _ = strings.Cut(value, " / ") // "in use / obtained from the OS"
		n, err := strconv.ParseInt(value, 10, 64)
		if err != nil || n < 0 {
			continue
		}
		switch name {
		case "HeapAlloc":
			s.HeapAlloc = n
			found = true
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
		}
	}
	return s, found && in.Err() == nil
}

// Part is a component of resident memory.
type Part struct {
	Name  string `json:"name"`
	Title string `json:"title"`
	Bytes int64  `json:"bytes"`
}

// Resident splits resident bytes into parts, starting with the profile. resident may be 0 or s nil
// if unknown; if both are, it returns nil. The inputs are taken at different times, so a part
// can be slightly negative.
func (p *Profile) Resident(resident int64, s *Stats) []Part {
	parts := []Part{{"profile", "Live at the last garbage collection", p.Bytes}}
	known := p.Bytes
	add := func(name, title string, bytes int64) {
		parts = append(parts, Part{name, title, bytes})
		known += bytes
	}
	switch {
	case s == nil && resident <= 0:
		return nil
	case s == nil:
		add("outside", "Not in the profile: garbage, stacks, the executable", resident-known)
		return parts
	}
	add("since", "Allocated since then, including garbage", s.HeapAlloc-p.Bytes)
	add("fragments", "Fragmentation", s.HeapInuse-s.HeapAlloc)
	add("freed", "Freed but not returned to the OS", s.HeapIdle-s.HeapReleased)
	add("stacks", "Goroutine stacks", s.Stack)
	add("runtime", "Runtime metadata", s.Runtime)
	if resident > 0 {
		add("rest", "The executable, and changes between measurements", resident-known)
	}
	return parts
}
