package volume

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"storebench/internal/sys/linux"
)

func surroundingsOf(path string) (surroundings, error) {
	mounts, err := readMounts(self)
	if err != nil {
		return surroundings{}, err
	}
	own, err := mounts.of(path)
	if err != nil {
		return surroundings{}, err
	}
	if !below(path, own.Mountpoint) {
		return surroundings{}, fmt.Errorf("%s is not below its mount point %s", path, own.Mountpoint)
	}
	around := surroundings{mount: own.Mountpoint, foreign: make(map[string]bool)}
	for _, m := range mounts {
		// Of several on one mount point the last one counts.
		around.foreign[m.Mountpoint] = m.Major != own.Major || m.Minor != own.Minor
	}
	return around, nil
}

// openFiles looks at what processes have open.
func (s *search) openFiles(path string) error {
	volume, err := newFileSystem(path)
	if err != nil {
		return err
	}
	hidden, err := eachOpenFile(s.ctx.Err, func(f openFile) {
		if store := storeOf(f.path); store != "" && volume.holds(f) && !f.ours() {
			s.found(LiveStore{Path: store, PID: f.pid, Why: fmt.Sprintf("process %d has it open", f.pid)})
		}
	})
	if err != nil && s.ctx.Err() == nil { // of a search that ended early all is told at once
		s.blind("open files of processes were not looked at: %v", err)
	}
	if hidden > 0 {
		s.blind("the open files of %d processes of other users could not be read; run as root to see them", hidden)
	}
	s.addBlindNamespace()
	return nil
}

func (s *search) addBlindNamespace() {
	if linux.Running.InContainer() {
		s.blind("this is a container: processes outside of it cannot be seen, nor the stores that they have open")
		return
	}
	if _, err := os.Stat("/proc/1"); err != nil {
		s.blind("/proc hides processes of other users (hidepid), and the stores that they have open")
	}
}

// openFile is a file that a process has open.
type openFile struct {
	pid  int
	fd   string
	path string // as the process sees it
}

// eachOpenFile calls do for every file that a readable process has open, until
// stop returns an error, and counts the processes that cannot be read.
func eachOpenFile(stop func() error, do func(openFile)) (hidden int, err error) {
	pids, err := linux.Running.Processes()
	if err != nil {
		return 0, err
	}
	for _, pid := range pids {
		if err := stop(); err != nil {
			return hidden, err
		}
		err := linux.Running.OpenFiles(pid, func(f linux.OpenFile) {
			if filepath.IsAbs(f.Target) {
				do(openFile{pid: pid, fd: f.Number, path: strings.TrimSuffix(f.Target, " (deleted)")})
			}
		})
		if errors.Is(err, fs.ErrPermission) && !linux.Running.IsKernelThread(pid) {
			hidden++
		}
	}
	return hidden, nil
}

// ours reports whether the file lies in a scratch directory, seen with the eyes
// of the process.
func (f openFile) ours() bool {
	root := fmt.Sprintf("/proc/%d/root", f.pid)
	for at := filepath.Dir(f.path); ; at = filepath.Dir(at) {
		if marked(filepath.Join(root, at)) {
			return true
		}
		if at == filepath.Dir(at) {
			return false
		}
	}
}

// Others are the runs of the same user on this machine that write to the same file system now,
// in whatever directories. Those of other users are left out: anybody could claim to need much.
func (s *Scratch) Others(ctx context.Context) ([]Marker, error) {
	volume, err := newFileSystem(reach(s.dir.file, s.Path))
	if err != nil {
		return nil, err
	}
	runs := map[string]Marker{}
	_, err = eachOpenFile(ctx.Err, func(f openFile) {
		if !NamedAsScratch(f.path) || !volume.holds(f) || f.pathOnly() {
			return
		}
		dir, err := os.OpenRoot(fmt.Sprintf("/proc/%d/fd/%s", f.pid, f.fd))
		if err != nil {
			return
		}
		defer dir.Close()
		if m, owner, err := markerIn(dir); err == nil && owner == s.ID.Owner && m.RunID != s.Marker.RunID {
			runs[m.RunID] = m
		}
	})
	return slices.Collect(maps.Values(runs)), err
}

// fileSystem is the number that mount tables have for the file system of a directory. It is one
// for all parts of a btrfs.
type fileSystem string

func newFileSystem(path string) (fileSystem, error) {
	mounts, err := readMounts(self)
	if err != nil {
		return "", err
	}
	m, err := mounts.of(path)
	if err != nil {
		return "", err
	}
	return fileSystem(numberOf(m)), nil
}

// holds reports whether an open file lies on the file system. It asks nothing of the file's own,
// which may hang.
func (v fileSystem) holds(f openFile) bool { return string(v) == f.mountDevice() }

// info returns what the kernel tells of the open file after that key, or "".
func (f openFile) info(key string) string {
	for line := range strings.Lines(linux.Text(fmt.Sprintf("/proc/%d/fdinfo/%s", f.pid, f.fd))) {
		if value, ok := strings.CutPrefix(line, key); ok {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// pathOnly says whether the file is open as a place alone (O_PATH), which takes no permission to read it.
func (f openFile) pathOnly() bool {
	flags, err := strconv.ParseUint(f.info("flags:"), 8, 64)
	return err == nil && flags&unix.O_PATH != 0
}

// mountDevice returns the device number of the mount that the file was opened
// on, from the process's own mount table, or "".
func (f openFile) mountDevice() string {
	id := f.info("mnt_id:")
	mounts, _ := readMounts(strconv.Itoa(f.pid)) // none where they cannot be read
	for _, m := range mounts {
		if strconv.Itoa(m.ID) == id {
			return numberOf(m)
		}
	}
	return ""
}

// openBelow reports whether some process that can be looked at has a file in
// dir open.
func openBelow(dir string) bool {
	open := false
	never := func() error { return nil }
	self := os.Getpid()
	_, err := eachOpenFile(never, func(f openFile) {
		open = open || f.pid != self && below(f.path, dir)
	})
	return open || err != nil
}
