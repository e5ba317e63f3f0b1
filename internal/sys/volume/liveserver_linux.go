package volume

// This file finds the stores of running servers from what any user may read about a process: its
// command line, its user and its mount table.

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"

	"storebench/internal/sys/linux"
)

// serverProcess is a running nats-server.
type serverProcess struct {
	pid    int
	user   uint32
	mounts mountTable // as the server sees them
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
	pids, _ := linux.Host.Processes() // searchOpenFiles has reported the error
	pids = slices.DeleteFunc(pids, func(pid int) bool { return !strings.HasPrefix(linux.Host.Name(pid), "nats-server") })
	// A server's files may be on another file system that hangs.
	found := make(chan *serverProcess, len(pids))
	for _, pid := range pids {
		go func() { found <- inspectServer(pid, locate) }()
	}
	for range pids {
		select {
		case server := <-found:
			if server != nil {
				s.addServer(server, volume)
			}
		case <-s.ctx.Done():
			s.result.HiddenServer = true
			return nil
		}
	}
	return nil
}

// addServer records the store of a server if it is on the volume, or is likely to be.
func (s *storeSearcher) addServer(server *serverProcess, volume fileSystem) {
	if server.store != "" {
		if volume.isMountedBy(server.mounts.byPath(server.store)) {
			reason := fmt.Sprintf("the store of nats-server process %d", server.pid)
			s.add(LiveStore{Path: server.store, PID: server.pid, Reason: reason})
		}
		return
	}
	filesHidden := slices.Contains(s.hiddenProcesses, server.pid)
	if !filesHidden || !slices.ContainsFunc(server.mounts, volume.isMountedBy) {
		return
	}
	s.result.HiddenServer = true
	for dir, owner := range s.private {
		// The root file system has private directories for many other purposes, such as /root.
		holdsData := s.scope.mount != "/" || dir == customaryStoreDir
		if holdsData && owner == server.user {
			reason := fmt.Sprintf("a private directory of the user of nats-server process %d, "+
				"whose store only root can locate", server.pid)
			s.add(LiveStore{Path: dir, Reason: reason})
		}
	}
}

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
	const effective = 1 // index of the UID
	server := &serverProcess{pid: pid, user: uint32(status.UIDs[effective]), mounts: mounts}

	visible := func(path string) bool { return sameFileIn(mounts, ours, path) }
	dir, known := locate(args, visible)
	if known && dir == "" {
		return nil
	}
	if filepath.IsAbs(dir) { // the working directory of another user's process is not visible
		server.store = filepath.Join(dir, "jetstream")
		if visible(server.store) {
			server.store = resolveReadable(server.store)
		}
	}
	return server
}

// sameFileIn reports whether path is absolute, and names the same file in two mount tables.
func sameFileIn(a, b mountTable, path string) bool {
	inA, inB := a.byPath(path), b.byPath(path)
	if inA == nil || inB == nil {
		return false
	}
	return numberOf(inA) == numberOf(inB) && inA.Root == inB.Root && inA.Mountpoint == inB.Mountpoint
}

// resolveReadable resolves the symlinks of path as far as this user may look. It returns "" if path does
// not exist.
func resolveReadable(path string) string {
	resolved, err := filepath.EvalSymlinks(path)
	denied, ok := errors.AsType[*fs.PathError](err)
	if !ok || !errors.Is(err, fs.ErrPermission) {
		return resolved
	}
	if isWithin(path, denied.Path) { // there was no symlink on the way
		return path
	}
	return denied.Path
}
