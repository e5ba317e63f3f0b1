package host

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	maxMessages  = 20 // the newest are kept
	warningLevel = 4  // KERN_WARNING; lower levels are worse
)

var (
	nvmeController = regexp.MustCompile(`^nvme\d+`)
	deviceAttached = regexp.MustCompile(`\): mounted filesystem|\): Mounting V\d|: first mount of filesystem|Attached SCSI disk|detected capacity change from 0 to`)
	digitRun       = regexp.MustCompile(`\d+`)
	remoteHost     = regexp.MustCompile(`\bserver \S+`)
)

// messageRules classify a message of any level. The first match wins.
var messageRules = []struct {
	kind        MessageKind
	needsDevice bool
	pattern     *regexp.Regexp
}{
	{"", false, regexp.MustCompile(`^operation not supported error`)}, // the kernel falls back to another request
	{HungTask, false, regexp.MustCompile(`^INFO: task .* blocked (for more than|in I/O wait)`)},
	{OutOfMemory, false, regexp.MustCompile(`(?i)out of memory: killed process`)},
	{NetworkTimeout, false, regexp.MustCompile(`^(nfs|NFS|CIFS|ceph|libceph): .*(not responding|timed out|has not responded|socket closed)`)},
	{"", true, regexp.MustCompile(`\): (re-mounted|mounted filesystem)`)},                                                  // may list errors=remount-ro
	{DeviceNotice, true, regexp.MustCompile(`\): (error count since last fsck|initial error at time|last error at time)`)}, // repeated daily
	{"", true, regexp.MustCompile(`Shutdown timeout set to|D3 entry latency set to`)},                                      // logged by NVMe controllers at boot
	{VolumeError, true, regexp.MustCompile(`(EXT4|EXT3|XFS|BTRFS|F2FS|JBD2).*([Ee]rror|[Cc]orrupt|Shutting down|shutdown|[Rr]emounting)`)},
	{DeviceError, true, regexp.MustCompile(`(?i)(I/O|medium|transport|target|protection|nexus|critical) error|timeout|timed out|timing out|reset|abort|offline|not ready`)},
}

// readKernelLog stores in f the kernel messages about devices, hung tasks, OOM kills and network timeouts.
func (m machine) readKernelLog(f *Facts, devices []string) {
	var uptime unix.Timespec
	records, err := readRecords(m.kmsg)
	err = errors.Join(err, unix.ClockGettime(unix.CLOCK_MONOTONIC, &uptime))
	if err != nil {
		f.addUnread("kernel log", fmt.Sprintf("%s: %v", m.kmsg, err), "run as root, or run dmesg on the node; a container needs the device /dev/kmsg and the capability SYSLOG")
		return
	}
	f.KernelLogRead = true
	f.Messages = parseKernelLog(records, devices, time.Now().Add(-time.Duration(uptime.Nano())).UTC())
}

// readRecords returns the buffered records of /dev/kmsg without waiting for more.
func readRecords(path string) (records []string, err error) {
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	defer unix.Close(fd)
	buf := make([]byte, 8<<10) // CONSOLE_EXT_LOG_MAX
	for {
		switch n, err := unix.Read(fd, buf); {
		case errors.Is(err, unix.EPIPE), errors.Is(err, unix.EINTR): // EPIPE: a record was overwritten
		case errors.Is(err, unix.EAGAIN), err == nil && n == 0:
			return records, nil
		case err != nil:
			return nil, err
		default:
			records = append(records, string(buf[:n]))
		}
	}
}

// parseKernelLog groups the relevant records. Their format is in the kernel's
// Documentation/ABI/testing/dev-kmsg.
func parseKernelLog(records, devices []string, boot time.Time) (all []Message) {
	namesDevice := deviceMatcher(devices)
	for _, record := range records {
		var priority, sequence, micros int64
		header, text, _ := strings.Cut(record, ";")
		if _, err := fmt.Sscanf(header, "%d,%d,%d", &priority, &sequence, &micros); err != nil {
			continue
		}
		text, _, _ = strings.Cut(text, "\n")
		named := namesDevice(text)
		if named && deviceAttached.MatchString(text) {
			for i, m := range all {
				all[i].BeforeMount = m.Kind == DeviceError || m.Kind == VolumeError || m.Kind == DeviceNotice
			}
		}
		kind := classify(text, priority&7, named)
		if kind == "" {
			continue
		}
		at := boot.Add(time.Duration(micros) * time.Microsecond).Truncate(time.Millisecond)
		m := Message{Kind: kind, First: at, Last: at, Count: 1, Text: remoteHost.ReplaceAllString(text, "server …")}
		pattern := digitRun.ReplaceAllString(m.Text, "0")
		if i := slices.IndexFunc(all, func(g Message) bool { return !g.BeforeMount && digitRun.ReplaceAllString(g.Text, "0") == pattern }); i >= 0 {
			m.First = all[i].First
			m.Count = all[i].Count + 1
			all = slices.Delete(all, i, i+1)
		}
		all = append(all, m)
	}
	return all[max(0, len(all)-maxMessages):]
}

// deviceMatcher returns a function that reports whether a text names one of devices or its NVMe controller.
func deviceMatcher(devices []string) func(text string) bool {
	var names []string
	for _, name := range devices {
		names = append(names, regexp.QuoteMeta(name))
		names = append(names, nvmeController.FindAllString(name, 1)...)
	}
	pattern := regexp.MustCompile(`(^|[^\w-])(` + strings.Join(names, "|") + `)($|[^\w-])`)
	return func(text string) bool { return names != nil && pattern.MatchString(text) }
}

// classify returns the kind of a kernel message, or "" if it is irrelevant. level is its syslog level.
func classify(text string, level int64, namesDevice bool) MessageKind {
	for _, r := range messageRules {
		if (namesDevice || !r.needsDevice) && r.pattern.MatchString(text) {
			return r.kind
		}
	}
	if namesDevice && level <= warningLevel {
		return DeviceNotice
	}
	return ""
}
