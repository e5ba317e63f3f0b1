package volume

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"storebench/results/system"
)

// Inspect finds out what is known of the volume that dir lies on. It writes
// nothing. What cannot be seen, for example from inside a container, is left
// empty and told in Notes; an error means that dir itself cannot be read.
func Inspect(dir string) (system.Volume, error) {
	path, mounts, err := locate(dir)
	if path == "" {
		return system.Volume{}, err
	}
	facts := system.Volume{
		Path:        path,
		Persistence: system.Persistence{State: system.PersistenceUnknown, How: "the file system below could not be found out"},
	}
	if err := addSpace(&facts, path); err != nil {
		return system.Volume{}, err
	}
	if err != nil {
		facts.Notes = append(facts.Notes, err.Error())
		return facts, nil
	}
	addMount(&facts, mounts)
	return facts, nil
}

// locate is the path of dir as mount tables have it, and the tables in which to look it up. With a
// path, the error is that of the tables.
func locate(dir string) (path string, mounts mountTable, err error) {
	process, _ := seenBy(dir)
	if process != self { // the link to its root directory reads as ours
		path = dir
	} else if path, err = resolve(dir); err != nil {
		return "", nil, err
	}
	mounts, err = readMounts(process, self) // what a loop device or an overlay stands on is in ours
	return path, mounts, err
}

// Glance tells what the mount table has of dir, by its name alone: it makes no system call
// on the volume, so that a dead one cannot hold it back. A link in the name leads it astray.
func Glance(dir string) (system.Volume, error) {
	path := filepath.Clean(dir)
	if !filepath.IsAbs(path) {
		here, err := os.Readlink("/proc/self/cwd") // os.Getwd asks the directory itself
		if err != nil {
			return system.Volume{}, fmt.Errorf("make %s absolute: %w", dir, err)
		}
		path = filepath.Join(here, path)
	}
	process, inner := seenBy(path)
	mounts, err := readMounts(process)
	if err != nil {
		return system.Volume{}, err
	}
	var on *mountinfo.Info
	for _, m := range mounts {
		if below(inner, m.Mountpoint) {
			on = longer(on, m)
		}
	}
	if on == nil {
		return system.Volume{}, fmt.Errorf("find the mount of %s: %w", path, errNoMount)
	}
	f := system.Volume{Path: path, Persistence: system.Persistence{State: system.PersistenceUnknown, How: "the volume was not asked"}}
	setMount(&f, on)
	if on.Major != 0 {
		f.Device = thisKernel.describe(deviceNumber{uint32(on.Major), uint32(on.Minor)})
		f.Device.Source = localSource(on)
	}
	return f, nil
}

func setMount(f *system.Volume, m *mountinfo.Info) {
	f.MountPoint = m.Mountpoint
	f.FileSystem = m.FSType
	f.Number = numberOf(m)
	f.MountOptions = listedOptions(m.Options, m.VFSOptions)
}

// numberOf is a mount's file system as mount tables have it.
func numberOf(m *mountinfo.Info) string {
	return deviceNumber{uint32(m.Major), uint32(m.Minor)}.String()
}

func addSpace(f *system.Volume, path string) error {
	var st unix.Statfs_t
	if err := unix.Statfs(path, &st); err != nil {
		return fmt.Errorf("ask %s for its free space: %w", path, err)
	}
	unit := fragment(&st)
	f.SizeBytes = times(st.Blocks, unit)
	f.FreeBytes = times(st.Bfree, unit)
	f.AvailableBytes = times(st.Bavail, unit)
	f.BlockSizeBytes = int64(st.Bsize)
	f.Inodes = inodes(&st)
	f.InodesFree = times(st.Ffree, 1)
	f.ReadOnly = st.Flags&unix.ST_RDONLY != 0
	return nil
}

func addMount(f *system.Volume, mounts mountTable) {
	m, err := mounts.of(f.Path)
	if err != nil {
		f.Notes = append(f.Notes, err.Error())
		return
	}
	setMount(f, m)
	ground := descent{mounts, thisKernel}.backing(m, 0)
	f.Device = ground.device
	f.Below = ground.below
	f.Persistence = ground.persistence
	f.Notes = append(f.Notes, ground.notes...)
	addPools(f, append(ground.pools, quotaPools(f.Path, f.Device)...))
}
