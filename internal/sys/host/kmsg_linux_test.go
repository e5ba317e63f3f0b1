package host

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

var boot = time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)

var kernelRecords = map[string]MessageKind{
	"3,1,1000000,-;blk_update_request: I/O error, dev sda, sector 1234 op 0x1:(WRITE)\n SUBSYSTEM=block": DeviceError,
	"4,1,1000000,-;nvme nvme0: I/O 22 QID 5 timeout, aborting":                                           DeviceError,
	"2,1,1000000,-;EXT4-fs error (device sda1): ext4_find_entry:1455: inode #2: comm nats: reading":      VolumeError,
	"2,1,1000000,-;EXT4-fs (sda1): Remounting filesystem read-only":                                      VolumeError,
	"6,1,1000000,-;nfs: server nas.example.com not responding, still trying":                             NetworkTimeout,
	"3,1,1000000,-;INFO: task nats-server:812 blocked for more than 120 seconds.":                        HungTask,
	"3,1,1000000,-;Out of memory: Killed process 812 (nats-server) total-vm:1kB":                         OutOfMemory,
	"4,1,1000000,-;sda: partition table is odd":                                                          DeviceNotice,
	"6,1,1000000,-;EXT4-fs (sda1): mounted filesystem with ordered data mode":                            "",
	"3,1,1000000,-;blk_update_request: I/O error, dev sdab, sector 1":                                    "",
	"3,1,1000000,-;operation not supported error, dev nvme0n1, sector 1 op 0x9:(WRITE_ZEROES)":           "",
	"6,1,1000000,-;eth0: link up":                                                                        "",
	"no record":                                                                                          "",
	"6,1,1000000,-;EXT4-fs (sda1): re-mounted. Opts: errors=remount-ro":                                  "",
	"6,1,1000000,-;nvme nvme0: Shutdown timeout set to 8 seconds":                                        "",
	"5,1,1000000,-;EXT4-fs (sda1): error count since last fsck: 2":                                       DeviceNotice,
}

func TestKernelMessageKinds(t *testing.T) {
	for record, want := range kernelRecords {
		got := parseKernelLog([]string{record}, []string{"sda1", "sda", "nvme0n1"}, boot)
		if want == "" && got == nil {
			continue
		}
		wrongMessage := len(got) != 1 || got[0].Kind != want || !got[0].First.Equal(boot.Add(time.Second))
		if wrongMessage || strings.Contains(got[0].Text, "example.com") {
			t.Errorf("%s: got %+v, want %q", record, got, want)
		}
	}
}

func TestKernelMessagesAreGrouped(t *testing.T) {
	records := []string{"3,1,1000000,-;I/O error, dev sda, sector 1", "3,2,5000000,-;I/O error, dev sda, sector 2"}
	want := []Message{{Kind: DeviceError, First: boot.Add(time.Second), Last: boot.Add(5 * time.Second), Count: 2, Text: "I/O error, dev sda, sector 2"}}
	if diff := cmp.Diff(want, parseKernelLog(records, []string{"sda"}, boot)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if got := parseKernelLog(records, nil, boot); got != nil {
		t.Errorf("without devices: got %+v, want nothing", got)
	}
}

func TestErrorsBeforeMount(t *testing.T) {
	const failed, mounted = "3,1,1000000,-;I/O error, dev loop0, sector 7", "6,2,2000000,-;EXT4-fs (loop0): mounted filesystem 1a2b r/w with ordered data mode."
	for name, tt := range map[string]struct {
		records []string
		earlier []bool
	}{
		"before":       {[]string{failed, mounted}, []bool{true}},
		"after":        {[]string{mounted, failed}, []bool{false}},
		"both":         {[]string{failed, mounted, failed}, []bool{true, false}},
		"other device": {[]string{failed, strings.ReplaceAll(mounted, "loop0", "loop7")}, []bool{false}},
	} {
		var earlier []bool
		for _, m := range parseKernelLog(tt.records, []string{"loop0"}, boot) {
			earlier = append(earlier, m.BeforeMount)
		}
		if !slices.Equal(earlier, tt.earlier) {
			t.Errorf("%s: BeforeMount = %v, want %v", name, earlier, tt.earlier)
		}
	}
}

func FuzzParseKernelLog(f *testing.F) {
	for record := range kernelRecords {
		f.Add(record)
	}
	f.Fuzz(func(_ *testing.T, record string) { parseKernelLog([]string{record}, []string{"sda"}, boot) })
}
