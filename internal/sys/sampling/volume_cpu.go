package sampling

import "strings"

// VolumeServers identifies the local processes and kernel threads that serve the volumes. Their CPU time
// is attributed to the volumes, not to contention.
type VolumeServers struct {
	Processes []int `json:"processes,omitempty"`
	// Threads are words in the names of kernel threads, such as a device name.
	Threads []string `json:"kernel_threads,omitempty"`
}

// matchesThread reports whether a thread's name contains one of Threads as a whole word: loop1
// matches kworker/u8:3-loop1 and jbd2/loop1-8, but not loop12.
func (s VolumeServers) matchesThread(thread string) bool {
	inWord := func(text string, at int) bool {
		if at < 0 || at >= len(text) {
			return false
		}
		isDigit := text[at] >= '0' && text[at] <= '9'
		isLetter := text[at] >= 'a' && text[at] <= 'z'
		return isDigit || isLetter
	}
	for _, part := range s.Threads {
		for from := 0; ; {
			at := strings.Index(thread[from:], part)
			if at < 0 {
				break
			}
			at += from
			if !inWord(thread, at-1) && !inWord(thread, at+len(part)) {
				return true
			}
			from = at + 1
		}
	}
	return false
}
