package volume

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"storebench/internal/sys/linux"
	"storebench/results/system"
)

// poolsBelow are those from which the volume of dir takes its blocks, as far as they can be seen.
func poolsBelow(dir string) []pool {
	path, mounts, err := locate(dir)
	if err != nil {
		return nil
	}
	m, err := mounts.of(path)
	if err != nil {
		return nil
	}
	g := descent{mounts, thisKernel}.backing(m, 0)
	return append(g.pools, quotaPools(path, g.device)...)
}

// quotaPools has the quota group of the btrfs subvolume of dir, which statfs does not tell of; nothing where there is none.
// Linux shows it from 5.9 on, but not which higher groups it is a member of. What is used is that of the last commit.
// What is reserved since (rsv_*) does not count: it grows with each write, also of files that are gone, and is taken back at the limit.
func quotaPools(dir string, device system.Device) []pool {
	const subvolumeAt = 8 // root_objectid of struct btrfs_fid, in fs/btrfs/export.h
	found, _ := filepath.Glob(filepath.Join(thisKernel.sys, "fs/btrfs/*/devices", device.Name))
	if device.Name == "" || len(found) == 0 {
		return nil
	}
	handle, _, err := unix.NameToHandleAt(unix.AT_FDCWD, dir, unix.AT_SYMLINK_FOLLOW)
	if err != nil || handle.Size() < subvolumeAt+8 {
		return nil
	}
	return qgroupPools(filepath.Join(found[0], "../../qgroups", fmt.Sprint("0_", binary.NativeEndian.Uint64(handle.Bytes()[subvolumeAt:]))))
}

// qgroupPools returns the limits of the quota group with the given sysfs directory.
func qgroupPools(group string) []pool {
	figure := func(name string) int64 {
		bytes, _ := strconv.ParseInt(linux.Text(filepath.Join(group, name)), 10, 64) // 0 without quotas
		return bytes
	}
	limitOn := func(used string) pool {
		return func() (system.Free, bool) {
			limit := figure("max_" + used)
			if limit <= 0 || limit == math.MaxInt64 {
				return system.Free{Bytes: math.MaxInt64}, true
			}
			return system.Free{Bytes: max(0, limit-figure(used)), Size: limit, Pool: system.QuotaPool}, true
		}
	}
	return []pool{limitOn("referenced"), limitOn("exclusive")}
}

// loopPool is the file system that holds the file of a loop device. It sets no bound while it has twice
// the room that the file's holes can take, or tells no size.
func loopPool(file string) pool {
	return func() (system.Free, bool) {
		var st unix.Stat_t
		room, err := ownSpace(file)
		if err != nil || unix.Stat(file, &st) != nil {
			return system.Free{}, false
		}
		if holes := st.Size - 512*st.Blocks; holes <= room.Bytes/2 || room.Size == 0 {
			room.Bytes = math.MaxInt64
		}
		room.Pool = system.LoopPool
		return room, true
	}
}

var (
	// dmsetups are where the program may lie that asks the kernel about mapped devices. It is run as root, so PATH is not asked.
	dmsetups = []string{"/usr/sbin/dmsetup", "/sbin/dmsetup"}
	// dmControl is the device through which it asks. It would make one that is missing.
	dmControl = "/dev/mapper/control"
	// poolWait is how long it may take.
	poolWait = 5 * time.Second
	// asking is full while it runs. No signal ends it while the pool's disk stands still, and one such process is enough.
	asking = make(chan struct{}, 1)
)

// statusOf is what dmsetup tells of a mapped device; empty where it does not, or not in time.
func statusOf(name string) string {
	at := slices.IndexFunc(dmsetups, func(program string) bool { return unix.Access(program, unix.X_OK) == nil })
	if at < 0 || unix.Access(dmControl, unix.W_OK) != nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(context.Background(), poolWait)
	defer cancel()
	ask, told := exec.CommandContext(ctx, dmsetups[at], "status", "--noflush", "--", name), make(chan []byte, 1)
	ask.Dir, ask.Env = "/", []string{}
	select {
	case asking <- struct{}{}:
	case <-ctx.Done():
		return ""
	}
	go func() {
		status, _ := ask.Output()
		<-asking
		told <- status
	}()
	select {
	case status := <-told:
		return strings.TrimSpace(string(status))
	case <-ctx.Done():
		return ""
	}
}

// thinPool is the one with a directory in /sys. Only root is told its room.
func thinPool(dir string) pool {
	return func() (system.Free, bool) {
		// The kernel's Documentation/admin-guide/device-mapper/thin-provisioning.rst has the fields.
		var sectors, used, blocks, other uint64
		status := statusOf(linux.Text(filepath.Join(dir, "dm/name")))
		if _, err := fmt.Sscanf(status, "0 %d thin-pool %d %d/%d %d/%d", &sectors, &other, &other, &other, &used, &blocks); err != nil || blocks == 0 {
			return system.Free{}, false
		}
		return system.Free{Bytes: times(blocks-min(used, blocks), sectors/blocks*512), Size: times(sectors, 512), Pool: system.ThinPool}, true
	}
}

// addPools lets the room of pools count where it is less than the file system's.
func addPools(f *system.Volume, pools []pool) {
	room, known := withinPools(f.Room(), pools)
	if room.Pool != "" {
		f.SizeBytes, f.FreeBytes, f.AvailableBytes, f.Pool = room.Size, room.Bytes, room.Bytes, room.Pool
	}
	if !known && f.Thin() {
		f.Notes = append(f.Notes, "what its thin pool has left is not known without root and dmsetup; a full pool stops all of its volumes, and lvs shows it")
	}
}
