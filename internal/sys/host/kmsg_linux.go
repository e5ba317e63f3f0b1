package host

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// mostMessages bounds how many different messages are kept, the newest.
const mostMessages = 20

// readMessages reads the kernel's log as far as it is kept.
func (m machine) readMessages(f *Facts, devices []string) {
	records, err := readLog(m.log)
	if err != nil {
		f.unread("the kernel's messages", fmt.Errorf("%s: %w", m.log, err), "run it as root; a container needs the device /dev/kmsg and the capability SYSLOG as well (docker run --device /dev/kmsg --cap-add SYSLOG; in Kubernetes privileged: true); or read dmesg on the node")
		return
	}
	f.Messages = newReader(devices, bootTime()).read(records)
}

// readLog returns the records that are there, without waiting for more. A file that is no
// device, as tests have it, is one record a line.
func readLog(name string) ([]string, error) {
	fd, err := unix.Open(name, unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	defer unix.Close(fd)
	var records []string
	buf := make([]byte, 8<<10) // the longest record (CONSOLE_EXT_LOG_MAX in the kernel)
	for {
		n, err := unix.Read(fd, buf)
		switch {
		case errors.Is(err, unix.EPIPE), errors.Is(err, unix.EINTR): // a record was overwritten meanwhile
		case errors.Is(err, unix.EAGAIN), err == nil && n == 0:
			return records, nil
		case err != nil:
			return records, err
		default:
			records = append(records, string(buf[:n]))
		}
	}
}

// bootTime is when the clock of the kernel's log began.
func bootTime() time.Time {
	var since unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &since); err != nil {
		return time.Time{}
	}
	return time.Now().Add(-time.Duration(since.Nano())).UTC()
}

// reader keeps what concerns a volume's devices, tasks that hang, and killed processes.
type reader struct {
	boot    time.Time
	devices *regexp.Regexp // nil where none is known
}

func newReader(devices []string, boot time.Time) reader {
	var names []string
	for _, name := range devices {
		names = append(names, regexp.QuoteMeta(name))
		if controller := nvmeController.FindString(name); controller != "" {
			names = append(names, controller)
		}
	}
	r := reader{boot: boot}
	if names != nil {
		r.devices = regexp.MustCompile(`(^|[^\w-])(` + strings.Join(names, "|") + `)($|[^\w-])`)
	}
	return r
}

// nvmeController is how messages name the controller of nvme0n1.
var nvmeController = regexp.MustCompile(`^nvme\d+`)

func (r reader) read(records []string) []Message {
	var all []Message
	for _, record := range records {
		if r.devices != nil && r.devices.MatchString(record) && begins.MatchString(record) {
			for i := range all {
				all[i].Earlier = all[i].Kind == DeviceError || all[i].Kind == VolumeError || all[i].Kind == DeviceNotice
			}
		}
		message, ok := r.parse(record)
		if !ok {
			continue
		}
		same := func(known Message) bool { return !known.Earlier && pattern(known.Text) == pattern(message.Text) }
		if i := slices.IndexFunc(all, same); i >= 0 {
			message.First, message.Count = all[i].First, all[i].Count+1
			all = slices.Delete(all, i, i+1)
		}
		all = append(all, message)
	}
	return all[max(0, len(all)-mostMessages):]
}

// begins finds the messages with which a device or the file system on it begins a new life.
var begins = regexp.MustCompile(`\): mounted filesystem|\): Mounting V\d|: first mount of filesystem|Attached SCSI disk|detected capacity change from 0 to`)

var digits = regexp.MustCompile(`[0-9]+`)

// pattern is a text without its numbers.
func pattern(text string) string { return digits.ReplaceAllString(text, "0") }

// parse reads a record as Documentation/ABI/testing/dev-kmsg has it: priority, sequence,
// microseconds and flags, then the text, and further lines with details.
func (r reader) parse(record string) (Message, bool) {
	head, text, ok := strings.Cut(record, ";")
	fields := strings.Split(head, ",")
	if !ok || len(fields) < 3 {
		return Message{}, false
	}
	priority, err := strconv.Atoi(fields[0])
	after, err2 := strconv.ParseInt(fields[2], 10, 64)
	if err != nil || err2 != nil {
		return Message{}, false
	}
	text, _, _ = strings.Cut(text, "\n")
	kind := r.kindOf(priority&7, text)
	at := r.boot.Add(time.Duration(after) * time.Microsecond).Truncate(time.Millisecond)
	return Message{Kind: kind, First: at, Last: at, Count: 1, Text: server.ReplaceAllString(text, "server …")}, kind != ""
}

// server is how messages of network file systems name another machine.
var server = regexp.MustCompile(`\bserver \S+`)

const warning = 4 // of the kernel's levels, from 0, the worst

// signs tell the kind of a message, whatever its level: the first that fits.
var signs = []struct {
	kind MessageKind
	any  bool // also without the name of a device
	text *regexp.Regexp
}{
	{HungTask, true, regexp.MustCompile(`^INFO: task .* blocked (for more than|in I/O wait)`)},
	{OutOfMemory, true, regexp.MustCompile(`(?i)out of memory: killed process`)},
	{VolumeError, true, regexp.MustCompile(`^(nfs|NFS|CIFS|ceph|libceph): .*(not responding|timed out|has not responded|socket closed)`)},
	{VolumeError, false, regexp.MustCompile(`(EXT4|EXT3|XFS|BTRFS|F2FS|JBD2).*([Ee]rror|[Cc]orrupt|Shutting down|shutdown|[Rr]emounting)`)},
	{DeviceError, false, regexp.MustCompile(`(?i)(I/O|medium|transport|target|protection|nexus|critical) error|timeout|timed out|timing out|reset|abort|offline|not ready`)},
}

// refused is what a device says to a request that it does not know; the kernel then does
// without.
const refused = "operation not supported error"

// kindOf is empty for what concerns nobody here.
func (r reader) kindOf(level int, text string) MessageKind {
	if strings.HasPrefix(text, refused) {
		return ""
	}
	named := r.devices != nil && r.devices.MatchString(text)
	for _, s := range signs {
		if (s.any || named) && s.text.MatchString(text) {
			return s.kind
		}
	}
	if named && level <= warning {
		return DeviceNotice
	}
	return ""
}
