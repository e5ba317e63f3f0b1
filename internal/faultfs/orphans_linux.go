package faultfs

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
)

// fsPrefix, followed by the supervisor's PID, is the mount source of a volume.
const fsPrefix = "faultfs-"

// diskPrefix, followed by the supervisor's PID, starts the name of the temporary directory on which
// a block volume's FUSE file system is mounted.
const diskPrefix = "faultfs-disk-"

// RemoveOrphans tears down volumes whose parent, supervisor and server were all killed, as when a
// container is stopped. It returns their mount points.
func RemoveOrphans() (removed []string, err error) {
	if os.Geteuid() != 0 {
		return nil, nil // only root can create volumes
	}
	mounts, err := mountinfo.GetMounts(nil)
	if err != nil {
		return nil, fmt.Errorf("find orphaned volumes: %w", err)
	}
	for _, m := range mounts {
		if !isOrphaned(m) {
			continue
		}
		p, path := recoverPlan(m)
		removed = append(removed, path)
		err = errors.Join(err, p.teardown())
	}
	removeOrphanedDirs()
	return removed, err
}

// isOrphaned reports whether m is a volume whose server and supervisor have both exited.
func isOrphaned(m *mountinfo.Info) bool {
	number, ours := strings.CutPrefix(m.Source, fsPrefix)
	pid, err := strconv.Atoi(number)
	if !ours || err != nil || m.FSType != "fuse.faultfs" {
		return false
	}
	if !mountedByRoot(m) || hasProcessName(pid, supervisorName) {
		return false
	}
	return errors.Is(unix.Statfs(m.Mountpoint, &unix.Statfs_t{}), unix.ENOTCONN)
}

// recoverPlan reconstructs the teardown plan of a volume from its FUSE mount. It also returns the
// volume's mount point, or that of m if no file system was mounted yet.
func recoverPlan(m *mountinfo.Info) (p teardownPlan, path string) {
	p = teardownPlan{Source: m.Source, Minor: m.Minor}
	path = m.Mountpoint
	below := filepath.Base(path)
	if !strings.HasPrefix(below, diskPrefix) {
		return p, path
	}
	p.Remove = []string{path}
	p.Disk = filepath.Join(below, diskFile)
	loops, _ := filepath.Glob("/sys/block/loop*") // the pattern is valid
	for _, loop := range loops {
		if !isBackedBy(filepath.Base(loop), p.Disk) {
			continue
		}
		p.Loop = filepath.Base(loop)
		if above, err := mountsOf("/dev/" + p.Loop); err == nil && len(above) > 0 {
			path = above[0].Mountpoint
		}
	}
	return p, path
}

// removeOrphanedDirs removes the disk directories of supervisors that were killed before mounting.
func removeOrphanedDirs() {
	dirs, _ := filepath.Glob(filepath.Join(os.TempDir(), diskPrefix+"*")) // the pattern is valid
	for _, dir := range dirs {
		var pid int
		if _, err := fmt.Sscanf(filepath.Base(dir), diskPrefix+"%d-", &pid); err == nil && !hasProcessName(pid, supervisorName) {
			_ = unix.Rmdir(dir) // fails if it is in use
		}
	}
}

// teardownSource tears down the volume mounted from source, in place of a killed supervisor.
func teardownSource(source string) error {
	mounts, err := mountsOf(source)
	if err != nil || len(mounts) == 0 {
		return err
	}
	p, _ := recoverPlan(mounts[0])
	return p.teardown()
}
