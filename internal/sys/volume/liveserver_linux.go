package volume

// This file finds the stores of running servers from what any user may read about a process: its
// command line, its user and its mount table.

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/moby/sys/mountinfo"
	"github.com/prometheus/procfs"

	"storebench/internal/upstream"
)

// serverProcess is a running nats-server.
type serverProcess struct {
	pid         int
	user, group uint32
	mounts      mountTable // as the server sees them
	ourMounts   mountTable
	// store is its jetstream directory as it sees that, or "" if that is unknown.
	store string
}

// searchServers finds the running servers that store on the file system of path. It uses the results of the
// other searches, so it runs last.
func (s *storeSearcher) searchServers(path string, locate StoreLocator) error {
	volume, err := newFileSystem(path)
	if err != nil {
		return err
	}
	servers, complete := inspectServers(locate)
	s.result.HiddenServer = !complete
	for _, server := range servers {
		s.addServer(server, volume)
	}
	return nil
}

// inspectTimeout bounds inspectServers, because a server's files may be on another file system that hangs. It is
// separate from the deadline of the search, which the directories of a busy volume can use up.
const inspectTimeout = 2 * time.Second

// inspectServers returns the running servers that may use JetStream. complete is false after a timeout.
func inspectServers(locate StoreLocator) (servers []*serverProcess, complete bool) {
	pids := ServerProcesses()
	timeout := time.After(inspectTimeout)
	found := make(chan *serverProcess, len(pids))
	for _, pid := range pids {
		go func() { found <- inspectServer(pid, locate) }()
	}
	for range pids {
		select {
		case server := <-found:
			if server != nil {
				servers = append(servers, server)
			}
		case <-timeout:
			return servers, false
		}
	}
	return servers, true
}

// addServer records the store of a server if it is on the volume, or may be.
func (s *storeSearcher) addServer(server *serverProcess, volume fileSystem) {
	onVolume := func(m *mountinfo.Info) bool { return server.writesTo(volume, m) }
	if server.store != "" {
		if onVolume(server.mounts.byPath(server.store)) {
			reason := fmt.Sprintf("the store of nats-server process %d", server.pid)
			s.add(LiveStore{Path: server.store, PID: server.pid, Reason: reason})
		}
		return
	}
	filesHidden := slices.Contains(s.hiddenProcesses, server.pid)
	if !filesHidden || !slices.ContainsFunc(server.mounts, onVolume) {
		return
	}
	s.result.HiddenServer = true
	for len(s.result.Stores) == 0 {
		if !s.descend() {
			s.addSuspects(server, volume)
			return
		}
	}
}

// addSuspects records the places on the volume that could hold the unknown store of a server.
func (s *storeSearcher) addSuspects(server *serverProcess, volume fileSystem) {
	if inContainer := !server.sharesPath("/"); inContainer {
		reason := fmt.Sprintf("mounted in the container of nats-server process %d", server.pid)
		for _, m := range server.mounts {
			if volume.isMountedBy(m) && strings.HasPrefix(m.Options, "rw") && mayHoldData(m.Mountpoint) {
				s.add(LiveStore{Path: m.Mountpoint, PID: server.pid, Reason: reason, Suspected: true})
			}
		}
		return
	}
	reason := fmt.Sprintf("a private directory of the user of nats-server process %d", server.pid)
	for dir, info := range s.private {
		// On the root file system, root has private directories for many other purposes.
		ofSystem := server.user == 0 && !strings.Contains(dir, "nats")
		unrelated := s.scope.mount == "/" && (ofSystem || !mayHoldData(dir))
		if server.owns(info) && !lacksSubdirectories(info) && !unrelated {
			s.add(LiveStore{Path: dir, Reason: reason, Suspected: true})
		}
	}
}

// mayHoldData reports whether a path is outside the usual places for configuration, logs and run-time files.
func mayHoldData(path string) bool {
	contains := func(dir string) bool { return isWithin(path, dir) }
	others := []string{"/dev", "/etc", "/run", "/var/log", "/var/run"}
	return !slices.ContainsFunc(others, contains) && filepath.Ext(path) != ".conf"
}

// lacksSubdirectories reports whether a directory's link count shows that it has none. On btrfs it never does.
func lacksSubdirectories(dir fs.FileInfo) bool {
	stat, ok := dir.Sys().(*syscall.Stat_t)
	return ok && stat.Nlink == 2
}

// owns reports whether a directory belongs to the server's user, or is writable by its group.
func (p *serverProcess) owns(dir fs.FileInfo) bool {
	const groupWrite = 0o020
	stat, ok := dir.Sys().(*syscall.Stat_t)
	if !ok {
		return false
	}
	writableByGroup := stat.Gid == p.group && dir.Mode()&groupWrite != 0
	return stat.Uid == p.user || writableByGroup
}

// writesTo reports whether writes to a mount of the server, which may be nil, reach the volume.
func (p *serverProcess) writesTo(volume fileSystem, m *mountinfo.Info) bool {
	if m == nil {
		return false
	}
	if m.FSType == "overlay" && !p.sharesPath(m.Mountpoint) { // the layer of a container on this host
		m = p.ourMounts.byPath(upperDir(m.VFSOptions))
	}
	return volume.isMountedBy(m)
}

// effectiveID is the index of the effective UID and GID in the status of a process.
const effectiveID = 1

// inspectServer returns nil if the process runs without JetStream, or has exited.
func inspectServer(pid int, locate StoreLocator) *serverProcess {
	process, err := procfs.NewProc(pid)
	if err != nil {
		return nil
	}
	args, argsErr := process.CmdLine()
	status, statusErr := process.NewStatus()
	mounts, mountsErr := readMounts(strconv.Itoa(pid))
	ours, oursErr := readMounts(self)
	if errors.Join(argsErr, statusErr, mountsErr, oursErr) != nil {
		return nil
	}
	server := &serverProcess{
		pid: pid, user: uint32(status.UIDs[effectiveID]), group: uint32(status.GIDs[effectiveID]),
		mounts: mounts, ourMounts: ours,
	}

	dir, known := locate(args, server.sharesPath)
	if known && dir == "" {
		return nil
	}
	if filepath.IsAbs(dir) { // the working directory of another user's process is not visible
		server.store = filepath.Join(dir, upstream.JetStreamDir)
		if server.sharesPath(server.store) {
			server.store = resolveReadable(server.store)
		}
	}
	return server
}

// sharesPath reports whether path is absolute, and names the same file for the server as for this process.
func (p *serverProcess) sharesPath(path string) bool {
	its, ours := p.mounts.byPath(path), p.ourMounts.byPath(path)
	if its == nil || ours == nil {
		return false
	}
	return numberOf(its) == numberOf(ours) && its.Root == ours.Root && its.Mountpoint == ours.Mountpoint
}

// resolveReadable resolves the symlinks of path as far as this user may look. It returns "" if path does
// not exist, or leads through a symlink that this user may not read.
func resolveReadable(path string) string {
	resolved, err := filepath.EvalSymlinks(path)
	denied, ok := errors.AsType[*fs.PathError](err)
	if !ok || !errors.Is(err, fs.ErrPermission) {
		return resolved
	}
	private, err := os.Lstat(filepath.Dir(denied.Path))
	if err != nil || lacksSubdirectories(private) {
		return ""
	}
	if isWithin(path, denied.Path) { // there was no symlink on the way
		return path
	}
	return denied.Path
}
