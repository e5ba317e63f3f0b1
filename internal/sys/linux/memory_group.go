package linux

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
)

// NewMemoryGroup creates a cgroup whose processes and page cache may use some bytes, without swap. That usually needs root.
// In version 1, it is a child of the cgroup of this process. Version 2 allows no limit there, so it is a sibling.
func (k Kernel) NewMemoryGroup(name string, bytes int64) (Cgroup, error) {
	groups, err := k.Cgroups()
	if err != nil {
		return Cgroup{}, err
	}
	if len(groups.Memory) == 0 {
		return Cgroup{}, errors.New("no cgroup has the memory controller")
	}
	own := groups.Memory[0]
	parent := own
	limitFile, swapFile := "memory.limit_in_bytes", "memory.swappiness"
	if own.unified {
		parent = groups.Memory[min(1, len(groups.Memory)-1)]
		limitFile, swapFile = "memory.max", "memory.swap.max"
	}
	if parent != own && (own.Memory().Limit > 0 || own.CPUs() > 0 || len(own.IOLimits()) > 0) {
		return Cgroup{}, errors.New("a sibling would escape the limits of this cgroup")
	}
	group := Cgroup{filepath.Join(parent.dir, name), own.unified}
	if err := os.Mkdir(group.dir, 0o755); err != nil {
		return Cgroup{}, err
	}
	if err := group.write(limitFile, bytes); err != nil {
		return Cgroup{}, errors.Join(err, os.Remove(group.dir))
	}
	_ = group.write(swapFile, 0) // a kernel without swap lacks the file
	return group, nil
}

// Add moves a process into the cgroup.
func (c Cgroup) Add(pid int) error { return c.write("cgroup.procs", int64(pid)) }

// write sets a control file, which must exist.
func (c Cgroup) write(name string, value int64) error {
	f, err := os.OpenFile(filepath.Join(c.dir, name), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString(strconv.FormatInt(value, 10))
	return errors.Join(err, f.Close())
}

// RemoveMemoryGroups removes the cgroups that NewMemoryGroup has created under a name, in this process or in any other. The
// kernel refuses to remove one that has a process.
func (k Kernel) RemoveMemoryGroups(name string) {
	groups, err := k.Cgroups()
	if err != nil || len(groups.Memory) == 0 {
		return
	}
	root := groups.Memory[len(groups.Memory)-1]
	_ = filepath.WalkDir(root.dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && entry.Name() == name {
			_ = syscall.Rmdir(path) // an empty cgroup holds no resources
			return fs.SkipDir
		}
		return nil
	})
}
