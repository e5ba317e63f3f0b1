package monitor

import (
	"bufio"
	"cmp"
	"errors"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Stacks is what the goroutines of a server do at one moment.
type Stacks struct {
	Goroutines int `json:"goroutines"`
	// Runnable ones have work and no processor.
	Runnable int `json:"runnable"`
	// Disk are those inside a system call on a file, by what the server does there.
	Disk []Doing `json:"disk,omitempty"`
	// Slots are those that wait for an I/O slot, Locks those that wait for a lock.
	Slots []Doing `json:"slots,omitempty"`
	Locks []Doing `json:"locks,omitempty"`
}

// Doing is how many goroutines are in the same function of nats-server.
type Doing struct {
	Function string `json:"function"` // such as (*raft).writeTermVote
	Call     string `json:"call,omitempty"`
	Count    int    `json:"count"`
	// Since is for how long the longest one has been there, in whole minutes.
	Since time.Duration `json:"since_ns,omitempty"`
}

// Sum is how many goroutines those are, and for how long the longest has been there.
func Sum(all []Doing) (count int, since time.Duration) {
	for _, d := range all {
		count, since = count+d.Count, max(since, d.Since)
	}
	return count, since
}

// logging matches the functions from which nats-server writes a line of its log.
var logging = regexp.MustCompile(`^\(\*Server\)\.(Notice|Warn|Error|Debug|Trace)f`)

// Logging says whether the server writes to its log, and to no other file. s may be nil.
func (s *Stacks) Logging() bool {
	return s != nil && len(s.Disk) == 1 && logging.MatchString(s.Disk[0].Function)
}

// head is the first line of a goroutine: its number, what it waits for, and since when.
var head = regexp.MustCompile(`^goroutine \d+ (?:gp=\S+ m=\S+ (?:mp=\S+ )?)?\[([^,\]]+)(?:, (\d+) minutes)?[^\]]*\] ?(?:\{.*\})?:$`)

// fileCalls are functions through which a program changes or reads a file, by the end of
// their names.
var fileCalls = []struct{ function, call string }{
	{"(*File).Sync", "flush"}, {"(*File).Write", "write"}, {"(*File).WriteAt", "write"}, {"(*File).Read", "read"}, {"(*File).ReadAt", "read"},
	{"(*File).Close", "close"}, {"(*File).Truncate", "truncate"}, {"os.OpenFile", "open"}, {"os.Rename", "rename"}, {"os.Remove", "remove"},
	{"os.RemoveAll", "remove"}, {"os.Mkdir", "make a directory"}, {"os.MkdirAll", "make a directory"}, {"os.ReadDir", "read a directory"},
	{"os.ReadFile", "read"}, {"os.WriteFile", "write"}, {"os.Stat", "look"}, {"os.Truncate", "truncate"},
}

// What is kept of stacks: nats-server has fewer functions that work on files or wait, and shorter
// names.
const (
	mostDoing   = 1000
	longestCall = 4 << 10
)

const serverPackage = "github.com/nats-io/nats-server/v2/server."

// readStacks reads the text of runtime.Stack.
func readStacks(text io.Reader) (*Stacks, error) {
	s := &Stacks{}
	sums := [3]map[Doing]*Doing{{}, {}, {}} // disk, slots, locks
	lines := bufio.NewScanner(text)
	lines.Buffer(nil, 1<<20)
	var g goroutine
	take := func() {
		if kind, d := g.doing(); kind >= 0 {
			sum := sums[kind][d]
			if sum == nil {
				if len(sums[kind]) == mostDoing {
					return
				}
				sum = &Doing{Function: d.Function, Call: d.Call}
				sums[kind][d] = sum
			}
			sum.Count++
			sum.Since = max(sum.Since, g.since)
		}
	}
	for lines.Scan() {
		line := lines.Text()
		if m := head.FindStringSubmatch(line); m != nil {
			take()
			minutes, _ := strconv.Atoi(m[2])
			g = goroutine{state: m[1], since: time.Duration(minutes) * time.Minute}
			s.Goroutines++
			if g.state == "runnable" {
				s.Runnable++
			}
			continue
		}
		g.add(line)
	}
	take()
	if s.Goroutines == 0 {
		return nil, errors.Join(errNotMonitoring, lines.Err())
	}
	for i, list := range []*[]Doing{&s.Disk, &s.Slots, &s.Locks} {
		for _, d := range slices.SortedFunc(maps.Values(sums[i]), func(a, b *Doing) int {
			return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Function+a.Call, b.Function+b.Call))
		}) {
			*list = append(*list, *d)
		}
	}
	return s, lines.Err()
}

// goroutine is what one line after the other tells of it.
type goroutine struct {
	state  string
	since  time.Duration
	call   string // of a file
	own    string // the first function of nats-server's
	source string // the file and line of that
	slot   bool   // it takes a slot there
}

func (g *goroutine) add(line string) {
	if len(line) > longestCall {
		return
	}
	if strings.HasPrefix(line, "\t") {
		if g.own != "" && g.source == "" {
			g.source = line
		}
		return
	}
	if g.own != "" || strings.HasPrefix(line, "created by ") {
		return
	}
	name := line
	if i := strings.LastIndexByte(line, '('); i > 0 {
		name = line[:i]
	}
	if own, ok := strings.CutPrefix(name, serverPackage); ok {
		if g.slot = g.slot || own == "(*diskIOSemaphore).acquire"; !strings.HasPrefix(own, "(*diskIOSemaphore)") {
			g.own = own
		}
		return
	}
	for _, c := range fileCalls {
		if strings.HasSuffix(name, c.function) {
			g.call = c.call
		}
	}
}

// disk finds the code of nats-server that works on files.
var disk = regexp.MustCompile(`/server/(?:filestore|raft)\.go:`)

// doing says what the goroutine does: 0 works on a file, 1 waits for a slot, 2 waits for a
// lock, -1 anything else. Before 2.12.14 and 2.14.4 slots are a channel, which nothing else
// in the code of files receives from.
func (g *goroutine) doing() (kind int, d Doing) {
	d = Doing{Function: g.own}
	switch {
	case g.own == "":
	case g.slot, g.state == "chan receive" && disk.MatchString(g.source):
		return 1, d
	case g.call != "" && g.state == "syscall", g.state == "IO wait" && logging.MatchString(g.own): // a log may be a pipe or a socket that Go polls
		d.Call = g.call
		return 0, d
	case strings.HasPrefix(g.state, "sync.Mutex") || strings.HasPrefix(g.state, "sync.RWMutex"):
		return 2, d
	}
	return -1, d
}
