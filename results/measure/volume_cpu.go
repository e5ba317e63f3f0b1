package measure

import "strings"

// Servers are those who do the work of volumes on this machine's CPUs. What they use is the
// volumes' doing, and no other work that keeps a CPU from us.
type Servers struct {
	Processes []int `json:"processes,omitempty"`
	// Threads are parts of the names of the kernel's threads, such as a device's name.
	Threads []string `json:"kernel_threads,omitempty"`
}

// names says whether one of Threads stands in a name as a word of its own: loop1 in
// kworker/u8:3-loop1 and jbd2/loop1-8, and not in loop12.
func (s Servers) names(thread string) bool {
	inWord := func(text string, at int) bool {
		return at >= 0 && at < len(text) && (text[at] >= '0' && text[at] <= '9' || text[at] >= 'a' && text[at] <= 'z')
	}
	for _, part := range s.Threads {
		for from := 0; ; {
			at := strings.Index(thread[from:], part)
			if at < 0 {
				break
			}
			if at += from; !inWord(thread, at-1) && !inWord(thread, at+len(part)) {
				return true
			}
			from = at + 1
		}
	}
	return false
}
