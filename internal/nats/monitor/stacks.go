package monitor

import (
	"bufio"
	"cmp"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"
)

// Stacks summarizes a goroutine dump.
type Stacks struct {
	Goroutines int   `json:"goroutines"`
	Runnable   int   `json:"runnable"`            // waiting for a CPU
	Disk       Sites `json:"disk,omitempty"`      // in a system call on a file
	Semaphore  Sites `json:"semaphore,omitempty"` // waiting for the I/O semaphore
}

// Site counts the goroutines that are blocked in one function of nats-server.
type Site struct {
	Function string `json:"function"`       // such as (*raft).writeTermVote
	Call     string `json:"call,omitempty"` // such as fsync
	Count    int    `json:"count"`
}

// Sites lists where goroutines are blocked, by descending count.
type Sites []Site

// Count returns the total number of goroutines.
func (sites Sites) Count() (n int) {
	for _, s := range sites {
		n += s.Count
	}
	return n
}

// Logging reports whether the server is writing to its log and to no other file. s may be nil.
func (s *Stacks) Logging() bool {
	return s != nil && len(s.Disk) == 1 && logFunction.MatchString(s.Disk[0].Function)
}

var (
	logFunction     = regexp.MustCompile(`^\(\*Server\)\.(Notice|Warn|Error|Debug|Trace)f`)
	goroutineHeader = regexp.MustCompile(`^goroutine \d+ (?:gp=\S+ m=\S+ (?:mp=\S+ )?)?\[([^,\]]+)[^\]]*\] ?(?:\{.*\})?:$`)
	storageSource   = regexp.MustCompile(`/server/(?:filestore|raft)\.go:`)
)

// fileCalls maps the functions of package os to file operations.
var fileCalls = map[string]string{
	"os.(*File).Sync": "fsync", "os.(*File).Write": "write", "os.(*File).WriteAt": "write", "os.(*File).Read": "read", "os.(*File).ReadAt": "read",
	"os.(*File).Close": "close", "os.(*File).Truncate": "truncate", "os.OpenFile": "open", "os.Rename": "rename", "os.Remove": "remove",
	"os.RemoveAll": "remove", "os.Mkdir": "mkdir", "os.MkdirAll": "mkdir", "os.ReadDir": "readdir",
	"os.ReadFile": "read", "os.WriteFile": "write", "os.Stat": "stat", "os.Truncate": "truncate",
}

// Limits for untrusted input. A real nats-server stays far below them.
const (
	maxSites      = 1000
	maxFrameBytes = 4 << 10
)

const serverPackage = "github.com/nats-io/nats-server/v2/server."

// parseStacks parses the output of runtime.Stack.
func parseStacks(r io.Reader) (*Stacks, error) {
	s := &Stacks{}
	disk, semaphore := map[Site]int{}, map[Site]int{}
	var g goroutine
	classify := func() {
		switch {
		case g.function == "":
		// Before 2.12.14 and 2.14.4 the semaphore is a channel, the only one that storage code blocks on.
		case g.acquiring || g.state == "chan receive" && storageSource.MatchString(g.source):
			countSite(semaphore, Site{Function: g.function})
		// The log may be a pipe or socket, for which Go uses its poller.
		case g.call != "" && g.state == "syscall", g.state == "IO wait" && logFunction.MatchString(g.function):
			countSite(disk, Site{Function: g.function, Call: g.call})
		}
	}
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		m := goroutineHeader.FindStringSubmatch(lines.Text())
		if m == nil {
			g.addFrame(lines.Text())
			continue
		}
		classify()
		g = goroutine{state: m[1]}
		if s.Goroutines++; g.state == "runnable" {
			s.Runnable++
		}
	}
	classify()
	if s.Goroutines == 0 {
		return nil, errors.Join(errNotMonitoring, lines.Err())
	}
	s.Disk, s.Semaphore = sortSites(disk), sortSites(semaphore)
	return s, lines.Err()
}

// countSite increments the count of site, tracking at most maxSites distinct sites.
func countSite(counts map[Site]int, site Site) {
	if len(counts) < maxSites || counts[site] > 0 {
		counts[site]++
	}
}

// sortSites returns the sites with their counts, in descending order.
func sortSites(counts map[Site]int) (sites Sites) {
	for site, n := range counts {
		sites = append(sites, Site{site.Function, site.Call, n})
	}
	slices.SortFunc(sites, func(a, b Site) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Function+a.Call, b.Function+b.Call))
	})
	return sites
}

// goroutine accumulates the frames of one stack, innermost first.
type goroutine struct {
	state     string
	call      string // file operation
	function  string // innermost function of nats-server
	source    string // file and line of function
	acquiring bool   // function is acquiring the I/O semaphore
}

// addFrame parses one line of the goroutine's stack trace: a function or its source position.
func (g *goroutine) addFrame(line string) {
	switch {
	case len(line) > maxFrameBytes:
	case strings.HasPrefix(line, "\t"):
		if g.function != "" && g.source == "" {
			g.source = line
		}
	case g.function == "":
		name := line[:max(strings.LastIndexByte(line, '('), 0)]
		if function, ok := strings.CutPrefix(name, serverPackage); !ok {
			g.call = cmp.Or(fileCalls[name], g.call)
		} else if !strings.HasPrefix(function, "(*diskIOSemaphore)") {
			g.function = function
		} else if function == "(*diskIOSemaphore).acquire" {
			g.acquiring = true
		}
	}
}
