package sampling

import "testing"

func TestMatchesThread(t *testing.T) {
	s := VolumeServers{Threads: []string{"loop1", "253:0", "md0", "btrfs", "z_wr_iss"}}
	for thread, want := range map[string]bool{
		"kworker/u8:3-loop1": true, "loop1": true, "jbd2/loop1-8": true, "xfsaild/loop1": true, "kworker/u8:3-loop12": false, "kworker/u8:1-loop12+loop1": true,
		"kworker/u9:0-kcryptd/253:0": true, "kworker/u9:0-kcryptd/253:01": false, "md0_raid1": true, "kworker/u8:0-btrfs-endio-write": true, "z_wr_iss_h": true,
		"kworker/0:1-events": false, "ksoftirqd/0": false, "": false,
	} {
		if got := s.matchesThread(thread); got != want {
			t.Errorf("matchesThread(%q) = %v, want %v", thread, got, want)
		}
	}
}
