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

	"storebench/internal/sys/linux"
)

// program is the name of a nats-server's process, and module its main package's.
const (
	program = "nats-server"
	module  = "github.com/nats-io/nats-server/v2"
)

// process is one of the machine's, with what of it could not be read.
type process struct {
	procfs.Proc
	kernel linux.Kernel
	dir    string // in /proc
	hidden []Unread
	name   string
	// environment is read once: a configuration may ask for a million variables.
	environment func() ([]string, error)
}

// hide notes what a process does not show, with what helps where it is not for want of
// permission. The error is not told: it may hold what stands in a configuration.
func (p *process) hide(what string, err error, remedy string) {
	if err == nil {
		return
	}
	why := "it cannot be read"
	if errors.Is(err, fs.ErrPermission) {
		why, remedy = "permission denied", "run this as root or as the user of nats-server, in a container with the capability SYS_PTRACE"
	}
	i := slices.IndexFunc(p.hidden, func(u Unread) bool { return u.Why == why && u.Remedy == remedy })
	if i < 0 {
		p.hidden = append(p.hidden, Unread{What: fmt.Sprintf("nats-server %d: %s", p.PID, what), Why: why, Remedy: remedy})
		return
	}
	p.hidden[i].What += ", " + what
}

// Anybody can name a process nats-server, have as many as he likes, and say what is to be read of
// each. None may hide the others.
const (
	mostServers    = 32              // that are looked at, the first of each user before the second of any
	serverWait     = 4 * time.Second // for what one shows; all are asked at the same time
	configWait     = 2 * time.Second // for its configuration
	mostConfigured = 8 << 20         // bytes of all their configurations
)

// readServers finds the nats-server processes.
func (m machine) readServers(ctx context.Context, f *Facts, configured ReadSettings) {
	table, err := procfs.NewFS(m.Proc)
	if err != nil {
		f.unread("processes", err, "")
		return
	}
	all, err := table.AllProcs()
	if err != nil {
		f.unread("processes", err, "")
		return
	}
	found := m.named(all)
	if more := len(found) - mostServers; more > 0 {
		found = found[:mostServers]
		f.unread(fmt.Sprintf("%d more processes named nats-server", more), fmt.Errorf("only %d processes of that name are looked at, the first ones of each user", mostServers), "")
	}
	ctx, stop := context.WithTimeout(ctx, serverWait)
	defer stop()
	for i, shown := range answers(ctx, found, func(p *process) shown { return m.server(p, configured, mostConfigured/int64(len(found))) }) {
		if shown == nil {
			f.Servers = append(f.Servers, Server{PID: found[i].PID})
			f.unread(fmt.Sprintf("nats-server %d", found[i].PID), fmt.Errorf("no answer within %v", serverWait), "")
			continue
		}
		if shown.PID == 0 {
			continue
		}
		f.Servers = append(f.Servers, shown.Server)
		f.Unread = append(f.Unread, shown.hidden...)
	}
	if len(f.Servers) == 0 && m.InContainer() {
		f.unread(Processes, errors.New("this container does not see the processes outside of it"),
			"run it in the server's container; or set shareProcessNamespace: true in its pod, or hostPID: true to see the whole node, and give this container the capability SYS_PTRACE")
	}
}

// shown is a server with what its process does not show, and nothing of another program.
type shown struct {
	Server
	hidden []Unread
}

// named are the processes that may be nats-servers by their names: the first of each user, then
// the second of each. Names with a suffix are the last of their user.
func (m machine) named(all procfs.Procs) []*process {
	var found, suffixed []*process
	for _, proc := range all {
		name, err := proc.Comm()
		if err != nil || !strings.HasPrefix(name, program) {
			continue
		}
		p := &process{Proc: proc, kernel: m.Kernel, dir: filepath.Join(m.Proc, strconv.Itoa(proc.PID)), name: name, environment: sync.OnceValues(proc.Environ)}
		if name == program {
			found = append(found, p)
		} else {
			suffixed = append(suffixed, p)
		}
	}
	found = append(found, suffixed...)
	turn, of := map[*process]int{}, map[uint32]int{}
	for _, p := range found {
		var owner uint32
		if info, err := os.Stat(p.dir); err == nil {
			owner = info.Sys().(*syscall.Stat_t).Uid
		}
		turn[p] = of[owner]
		of[owner]++
	}
	slices.SortStableFunc(found, func(a, b *process) int { return turn[a] - turn[b] })
	return found
}

// isServer goes by what the program was built from where a suffix of the name may mean another
// one, such as nats-server-config-reloader.
func (p *process) isServer() bool {
	if p.name == program {
		return true
	}
	info, err := buildinfo.ReadFile(filepath.Join(p.dir, "exe"))
	return err == nil && info.Main.Path == module
}

// server tells what a process shows.
func (m machine) server(p *process, configured ReadSettings, mostConfigured int64) shown {
	if !p.isServer() {
		return shown{}
	}
	s := Server{PID: p.PID, Frozen: m.Frozen(p.PID)}
	if stat, err := p.Stat(); err == nil {
		s.Resident = int64(stat.ResidentMemory())
		if at, err := stat.StartTime(); err == nil {
			s.Started = time.UnixMilli(int64(at * 1000)).UTC()
		}
	}
	if status, err := p.NewStatus(); err == nil {
		s.User, s.CPUs = new(uint32(status.UIDs[3])), float64(len(status.CpusAllowedList))
	}
	var err error
	s.Version, err = p.version()
	p.hide("version", err, "its /varz has it; a program built by Go before 1.24 does not name it")
	p.hide("GOMEMLIMIT and GOMAXPROCS", p.readEnvironment(&s), "")
	s.Limits, err = m.limits(strconv.Itoa(p.PID))
	p.hide("limits of its cgroups", err, "mount /sys/fs/cgroup")
	if l := s.Limits; l != nil && l.CPUs > 0 && (s.CPUs == 0 || l.CPUs < s.CPUs) {
		s.CPUs = l.CPUs
	}
	p.readStore(&s, configured, mostConfigured)
	s.Pod = p.pod()
	return shown{s, p.hidden}
}

// pod is found by what Kubernetes mounts into a container: the account to ask it with, of
// which the namespace alone is read, and the pod's name as the name of the host.
func (p *process) pod() *Pod {
	root, err := os.OpenRoot(filepath.Join(p.dir, "root"))
	if err != nil {
		return nil
	}
	defer root.Close()
	name, err := readSmall(root, "etc/hostname")
	if err != nil {
		return nil
	}
	for _, run := range []string{"run", "var/run"} { // the second is mostly a link to the first
		if namespace, err := readSmall(root, run+"/secrets/kubernetes.io/serviceaccount/namespace"); err == nil {
			return &Pod{Name: strings.TrimSpace(string(name)), Namespace: strings.TrimSpace(string(namespace))}
		}
	}
	return nil
}

// mostOfName is more than a file with a name has in bytes.
const mostOfName = 4 << 10

// readSmall reads the beginning of a regular file. Anybody can have a root directory of his own,
// with a pipe, a device or terabytes in the place of a name.
func readSmall(root *os.Root, name string) ([]byte, error) {
	info, err := root.Stat(name)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, errors.New("not a regular file")
	}
	file, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // it may be a pipe by now
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(io.LimitReader(file, mostOfName))
}

// version is what the Go toolchain noted in the program; older builds have none.
func (p *process) version() (string, error) {
	info, err := buildinfo.ReadFile(filepath.Join(p.dir, "exe"))
	if err != nil {
		return "", err
	}
	for _, part := range append(info.Deps, &info.Main) {
		if version, _, _ := strings.Cut(part.Version, "+"); part.Path == module && strings.HasPrefix(version, "v") {
			return strings.TrimPrefix(version, "v"), nil
		}
	}
	return "", errors.New("the program does not name its version")
}

// harmless is what the settings of Go's runtime look like: nothing else is told.
var harmless = regexp.MustCompile(`^(off|[0-9]{1,20}([KMGT]?i?B)?)$`)

// readEnvironment takes three settings of Go's runtime.
func (p *process) readEnvironment(s *Server) error {
	settings, err := p.environment()
	if err != nil {
		return err
	}
	wanted := map[string]*string{"GOMEMLIMIT": &s.MemLimit, "GOMAXPROCS": &s.MaxProcs, "GOGC": &s.GC}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		if to := wanted[name]; to != nil && harmless.MatchString(value) {
			*to = value
		}
	}
	return nil
}

// variable is one of the process's environment.
func (p *process) variable(name string) (value string, set bool) {
	all, _ := p.environment() // that it cannot be read is told elsewhere
	for _, one := range all {
		if value, set = strings.CutPrefix(one, name+"="); set {
			return value, true
		}
	}
	return "", false
}
