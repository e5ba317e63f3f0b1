package volume

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"storebench/internal/sys/linux"
)

// devicesOf returns the numbers of a mount's block devices, starting with its source. A file system with an anonymous
// device number, such as btrfs, names a real device only as its source.
func (k kernel) devicesOf(m *mountinfo.Info) []deviceNumber {
	if m.Major != 0 {
		return []deviceNumber{{uint32(m.Major), uint32(m.Minor)}}
	}
	source, found := k.sourceNumber(localSource(m))
	switch {
	case m.FSType == "btrfs":
		return k.btrfsOf(source, found)
	case found:
		return []deviceNumber{source}
	}
	return nil
}

// btrfsOf returns the devices of the btrfs that contains source, starting with that one.
func (k kernel) btrfsOf(source deviceNumber, sourceKnown bool) []deviceNumber {
	fileSystems := k.btrfsDevices()
	if !sourceKnown && len(fileSystems) == 1 { // the source has a name such as /dev/root, but there is no other btrfs
		return fileSystems[0]
	}
	if !sourceKnown {
		return nil
	}
	for _, members := range fileSystems {
		if i := slices.Index(members, source); i >= 0 {
			return slices.Concat([]deviceNumber{source}, members[:i], members[i+1:])
		}
	}
	return []deviceNumber{source, {}} // the list is hidden, so there may be another device
}

// sourceNumber returns the number of the device with the given path in /dev. It asks sysfs first, because a container has
// no disks in /dev, or has them under other names.
func (k kernel) sourceNumber(path string) (number deviceNumber, found bool) {
	if path == "" {
		return deviceNumber{}, false
	}
	name := strings.ReplaceAll(strings.TrimPrefix(path, "/dev/"), "/", "!")
	files, _ := filepath.Glob(filepath.Join(k.sys, "block/*/dm/name"))
	for _, file := range files {
		if path == "/dev/mapper/"+linux.ReadString(file) {
			name = filepath.Base(filepath.Join(file, "../.."))
		}
	}
	number, found = k.numberOf(name)
	if found {
		return number, true
	}
	var st unix.Stat_t
	if unix.Stat(path, &st) != nil || st.Mode&unix.S_IFMT != unix.S_IFBLK {
		return deviceNumber{}, false
	}
	return deviceNumber{unix.Major(st.Rdev), unix.Minor(st.Rdev)}, true
}

// btrfsDevices returns the devices of each btrfs that is mounted on the machine, even outside of our container.
func (k kernel) btrfsDevices() (fileSystems [][]deviceNumber) {
	dirs, _ := filepath.Glob(filepath.Join(k.sys, "fs/btrfs/*/devices"))
	for _, dir := range dirs {
		var members []deviceNumber
		entries, _ := os.ReadDir(dir)
		for _, entry := range entries {
			number, _ := k.numberOf(entry.Name()) // without a number, it counts as an unknown device
			members = append(members, number)
		}
		fileSystems = append(fileSystems, members)
	}
	return fileSystems
}
