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

// fsPrefix and the number of its keeper's process are the name of a FUSE file system.
const fsPrefix = "faultfs-"

// diskPrefix and the same number begin the names of the temporary directories that the disks of
// block volumes are mounted on.
const diskPrefix = "faultfs-disk-"

// TakeDownKilled takes down the volumes whose program, keeper and server were killed at the same
// time, as when a container is ended, and returns where they were mounted. Their data went with
// the server's memory.
func TakeDownKilled() (were []string, err error) {
	if os.Geteuid() != 0 {
		return nil, nil // only root makes volumes
	}
	mounts, err := mountinfo.GetMounts(nil)
	if err != nil {
		return nil, fmt.Errorf("look for volumes of killed programs: %w", err)
	}
	for _, m := range mounts {
		if !abandoned(m) {
			continue
		}
		p, where := planOf(m)
		were = append(were, where)
		err = errors.Join(err, p.teardown())
	}
	removeUnused()
	return were, err
}

// abandoned says whether a mount is that of a volume that nobody serves and nobody takes down.
func abandoned(m *mountinfo.Info) bool {
	number, ours := strings.CutPrefix(m.Source, fsPrefix)
	keeper, err := strconv.Atoi(number)
	if !ours || err != nil || m.FSType != "fuse.faultfs" || !byRoot(m) || runsAs(keeper, keeperName) {
		return false
	}
	return errors.Is(unix.Statfs(m.Mountpoint, &unix.Statfs_t{}), unix.ENOTCONN)
}

// planOf finds out what stands on the FUSE file system of a volume, and where that is mounted, or
// its disk when it was killed before it was.
func planOf(m *mountinfo.Info) (p plan, where string) {
	p, where = plan{Source: m.Source, Minor: m.Minor}, m.Mountpoint
	below := filepath.Base(where)
	if !strings.HasPrefix(below, diskPrefix) {
		return p, where
	}
	p.Remove, p.Disk = []string{where}, filepath.Join(below, diskFile)
	loops, _ := filepath.Glob("/sys/block/loop*") // the pattern is a good one
	for _, loop := range loops {
		if !liesOver(filepath.Base(loop), p.Disk) {
			continue
		}
		p.Loop = filepath.Base(loop)
		if above, err := mountsOf("/dev/" + p.Loop); err == nil && len(above) > 0 {
			where = above[0].Mountpoint
		}
	}
	return p, where
}

// removeUnused removes the directories of disks whose keepers were killed before they were mounted.
func removeUnused() {
	dirs, _ := filepath.Glob(filepath.Join(os.TempDir(), diskPrefix+"*")) // the pattern is a good one
	for _, dir := range dirs {
		var keeper int
		if _, err := fmt.Sscanf(filepath.Base(dir), diskPrefix+"%d-", &keeper); err == nil && !runsAs(keeper, keeperName) {
			_ = unix.Rmdir(dir) // one that is used stays
		}
	}
}

// takeDown does the work of a killed keeper for the volume whose FUSE file system has that source.
func takeDown(source string) error {
	mounts, err := mountsOf(source)
	if err != nil || len(mounts) == 0 {
		return err
	}
	p, _ := planOf(mounts[0])
	return p.teardown()
}
