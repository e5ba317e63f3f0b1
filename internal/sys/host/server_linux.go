package host

import (
	"context"
	"debug/buildinfo"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
)

const (
	serverProgram = "nats-server"
	serverModule  = "github.com/nats-io/nats-server/v2"
)

// Any user can start any number of processes named nats-server and control what they expose.
// These limits keep such processes from hiding the real servers.
const (
	maxServers     = 32
	serverTimeout  = 4 * time.Second // all servers are read concurrently
	configTimeout  = 2 * time.Second
	maxConfigBytes = 8 << 20 // of all servers together
	maxNameBytes   = 4 << 10
)

// process is a candidate nats-server. Everything read from it is untrusted.
type process struct {
	procfs.Proc
	machine  machine
	dir      string // /proc/PID
	suffixed bool   // its name only starts with nats-server
	environ  func() ([]string, error)
	unread   []ReadFailure
}

// noteUnread records a failure, but not the text of err, which may quote a configuration.
func (p *process) noteUnread(what string, err error, remedy string) {
	if err == nil {
		return
	}
	why := "not readable"
	if errors.Is(err, fs.ErrPermission) {
		why, remedy = "permission denied", "run as root or as the server's user; a container needs the capability SYS_PTRACE"
	}
	if i := slices.IndexFunc(p.unread, func(u ReadFailure) bool { return u.Reason == why && u.Remedy == remedy }); i >= 0 {
		p.unread[i].Item = what + ", " + p.unread[i].Item
		return
	}
	p.unread = append(p.unread, ReadFailure{Item: fmt.Sprintf("%s of nats-server %d", what, p.PID), Reason: why, Remedy: remedy, PID: p.PID})
}

// readServers adds the visible nats-server processes to f, up to maxServers.
func (m machine) readServers(ctx context.Context, f *Facts, readConfig ConfigReader) {
	found, err := m.candidates()
	if err != nil {
		f.addUnread("list of processes", err.Error(), "")
		return
	}
	if excess := len(found) - maxServers; excess > 0 {
		found = found[:maxServers]
		f.addUnread(fmt.Sprintf("%d more processes named nats-server", excess), fmt.Sprintf("the limit is %d", maxServers), "")
	}
	ctx, cancel := context.WithTimeout(ctx, serverTimeout)
	defer cancel()
	for i, s := range mapUntilDone(ctx, found, func(p *process) Server { return p.server(readConfig, maxConfigBytes/int64(len(found))) }) {
		if p := found[i]; s == nil {
			f.Servers = append(f.Servers, Server{PID: p.PID})
			f.addUnread(fmt.Sprintf("nats-server %d", p.PID), fmt.Sprintf("timed out after %v", serverTimeout), "")
		} else if s.PID != 0 {
			f.Servers, f.ReadFailures = append(f.Servers, *s), append(f.ReadFailures, p.unread...)
		}
	}
	if len(f.Servers) == 0 && m.InContainer() {
		f.addUnread(ItemProcesses, "this container cannot see processes outside it",
			"run in the server's container, or set shareProcessNamespace or hostPID in the pod and add the capability SYS_PTRACE")
	}
}

// candidates returns the processes whose name starts with nats-server, round-robin by user.
// Each user's exact matches come first.
func (m machine) candidates() ([]*process, error) {
	table, err := procfs.NewFS(m.Proc)
	if err != nil {
		return nil, err
	}
	all, err := table.AllProcs()
	bySuffix := map[bool][]*process{}
	for _, proc := range all {
		if name, _ := proc.Comm(); strings.HasPrefix(name, serverProgram) {
			p := &process{Proc: proc, machine: m, dir: filepath.Join(m.Proc, strconv.Itoa(proc.PID)), suffixed: name != serverProgram, environ: sync.OnceValues(proc.Environ)}
			bySuffix[p.suffixed] = append(bySuffix[p.suffixed], p)
		}
	}
	found, round, perUser := slices.Concat(bySuffix[false], bySuffix[true]), map[*process]int{}, map[uint32]int{}
	for _, p := range found {
		var st syscall.Stat_t
		_ = syscall.Stat(p.dir, &st) // a process that has exited counts as root's
		round[p] = perUser[st.Uid]
		perUser[st.Uid]++
	}
	slices.SortStableFunc(found, func(a, b *process) int { return round[a] - round[b] })
	return found, err
}

// server reads the state and settings of the process. It returns the zero Server for another program, such
// as nats-server-config-reloader.
func (p *process) server(readConfig ConfigReader, maxBytes int64) Server {
	build, err := buildinfo.ReadFile(filepath.Join(p.dir, "exe"))
	if p.suffixed && (err != nil || build.Main.Path != serverModule) {
		return Server{}
	}
	s := Server{PID: p.PID, Frozen: p.machine.Frozen(p.PID), Pod: p.pod()}
	if err == nil {
		s.Version, err = serverVersion(build)
	}
	p.noteUnread("version", err, "binaries built before Go 1.24 do not record it; see /varz")
	if stat, err := p.Stat(); err == nil {
		s.Resident = int64(stat.ResidentMemory())
		if at, err := stat.StartTime(); err == nil {
			s.Started = time.UnixMilli(int64(at * 1000)).UTC()
		}
	}
	if status, err := p.NewStatus(); err == nil {
		s.User, s.CPUs = new(uint32(status.UIDs[3])), float64(len(status.CpusAllowedList))
	}
	_, err = p.environ()
	p.noteUnread("environment", err, "")
	s.MemLimit, s.MaxProcs, s.GC = p.runtimeSetting("GOMEMLIMIT"), p.runtimeSetting("GOMAXPROCS"), p.runtimeSetting("GOGC")
	if s.Limits, err = p.machine.limits(strconv.Itoa(p.PID)); err == nil {
		s.CPUs = lowerLimit(s.CPUs, s.Limits.CPUs)
	}
	p.noteUnread("cgroup limits", err, "mount /sys/fs/cgroup")
	p.readSettings(&s, readConfig, maxBytes)
	p.noteUnread("open files", p.readOpenFiles(&s), "")
	s.Mount = p.mountOf(s.StoreDir)
	return s
}

// serverVersion returns the nats-server version in a binary's build information, without the "v".
func serverVersion(build *buildinfo.BuildInfo) (string, error) {
	for _, module := range append(build.Deps, &build.Main) {
		if version, _, _ := strings.Cut(module.Version, "+"); module.Path == serverModule && strings.HasPrefix(version, "v") {
			return version[1:], nil
		}
	}
	return "", errors.New("no version in the build information")
}

// pod returns the Kubernetes pod of the process, or nil. Of the service account, it reads only the
// namespace.
func (p *process) pod() *Pod {
	root, err := os.OpenRoot(filepath.Join(p.dir, "root"))
	if err != nil {
		return nil
	}
	defer root.Close()
	for _, run := range []string{"run", "var/run"} {
		if pod := (Pod{readName(root, "etc/hostname"), readName(root, run+"/secrets/kubernetes.io/serviceaccount/namespace")}); pod.Name != "" && pod.Namespace != "" {
			return &pod
		}
	}
	return nil
}

// readName returns the start of a regular file, or "". The path may be a pipe, a device or huge.
func readName(root *os.Root, path string) string {
	if info, err := root.Stat(path); err != nil || !info.Mode().IsRegular() {
		return ""
	}
	file, err := root.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // it may have become a pipe
	if err != nil {
		return ""
	}
	defer file.Close()
	name, _ := io.ReadAll(io.LimitReader(file, maxNameBytes))
	return strings.TrimSpace(string(name))
}

// runtimeValue matches the valid values of GOMEMLIMIT, GOMAXPROCS and GOGC.
var runtimeValue = regexp.MustCompile(`^(off|[0-9]{1,20}([KMGT]?i?B)?)$`)

// runtimeSetting returns a variable of the Go runtime, or "" if its value could be a secret.
func (p *process) runtimeSetting(name string) string {
	value, _ := p.lookupEnv(name)
	return runtimeValue.FindString(value)
}

func (p *process) lookupEnv(name string) (string, bool) {
	environ, _ := p.environ() // server reports the error
	for _, entry := range environ {
		if value, ok := strings.CutPrefix(entry, name+"="); ok {
			return value, true
		}
	}
	return "", false
}
