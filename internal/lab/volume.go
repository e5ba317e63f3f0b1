//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"storebench/internal/faultfs"
	"storebench/internal/testutil/cgrouptest"
	"storebench/internal/testutil/volumetest"
)

// volumeSize is the default size of a simulated volume in bytes.
const volumeSize = 2 << 30

// Kinds of volume that are not a file system on a simulated disk.
const (
	fuseFS            = "fuse" // faults apply to system calls, and there is no device
	tmpFS             = "tmpfs"
	volatileOverlayFS = "overlay"
)

// volumeSpec describes a simulated volume and the environment that storebench runs in.
type volumeSpec struct {
	fs           string // ext4 (default), xfs, btrfs, or one of the kinds above
	mountOptions []string
	// shortQueue lets the disk queue 32 requests of 256 KiB, like a cloud volume, instead of 128 of 1,280 KiB.
	shortQueue bool
	// noWBT turns off the kernel's writeback throttling, which otherwise keeps the queue short while reads wait.
	noWBT  bool
	size   int64    // 0 is volumeSize
	faults []string // in the syntax of storebench simulate --fault
	// delay is the time between arming the faults and starting the run, which shifts a
	// periodic fault into the run.
	delay    time.Duration
	throttle cgrouptest.Throttle // cgroup I/O limit
	cpuQuota float64             // cgroup CPU limit, in CPUs
	burners  int                 // competing processes that spin on a CPU
}

// faulty returns an ext4 volume with the given faults.
func faulty(faults ...string) volumeSpec { return volumeSpec{faults: faults} }

// gp3With returns the faults that imitate an AWS gp3 volume with a throughput in MB/s.
func gp3With(throughput int) []string {
	return []string{"iops 3000 per 256KiB", "flush 1ms", fmt.Sprintf("bandwidth %dMB/s", throughput)}
}

// String returns the file system, the faults and the queue.
func (s volumeSpec) String() string {
	parts := append([]string{s.fs}, s.faults...)
	if s.shortQueue {
		parts = append(parts, "short queue")
	}
	if s.noWBT {
		parts = append(parts, "no writeback throttling")
	}
	return strings.Join(parts, ", ")
}

// volume is a mounted volumeSpec.
type volume struct {
	dir     string
	wrapper []string // runs a command inside the volume's cgroups
	closers []io.Closer
}

// mount creates the volume and arms its faults. Burners run until it is closed.
func (s volumeSpec) mount(ctx context.Context) (*volume, error) {
	v := &volume{}
	if err := v.setUp(ctx, s); err != nil {
		return nil, errors.Join(err, v.Close())
	}
	return v, nil
}

func (v *volume) setUp(ctx context.Context, s volumeSpec) error {
	faults, err := faultfs.ParseFaults(s.faults...)
	if err != nil {
		return err
	}
	block := faultfs.BlockConfig{Size: cmp.Or(s.size, volumeSize), Preallocate: true, MountOptions: s.mountOptions}
	switch s.fs {
	case fuseFS, tmpFS, volatileOverlayFS:
		block.Preallocate = false
	default:
		block.FS = s.fs
		block.Faults = faults
	}
	disk, err := faultfs.NewBlock(ctx, block)
	if err := v.add(disk, err); err != nil {
		return err
	}
	queue, err := s.setQueue(disk)
	v.closers = append(v.closers, queue)
	if err != nil {
		return err
	}
	switch s.fs {
	case fuseFS:
		err = v.add(faultfs.NewFile(ctx, faultfs.FileConfig{Backing: disk.Path(), Faults: faults}))
	case tmpFS:
		err = v.add(volumetest.NewTmpfs(ctx, "", volumeSize))
	case volatileOverlayFS:
		err = v.add(volumetest.NewOverlayVolatile(ctx, "", disk.Path()))
	}
	if err == nil && s.throttle != (cgrouptest.Throttle{}) {
		err = v.join(cgrouptest.NewIOLimit(disk.Device(), s.throttle))
	}
	if err == nil && s.cpuQuota > 0 {
		err = v.join(cgrouptest.NewCPUQuota(s.cpuQuota))
	}
	if err != nil {
		return err
	}
	for range s.burners {
		// The CPU time limit ends a burner that outlives this process.
		burner := command(ctx, "sh", "-c", "ulimit -t 600; while :; do :; done")
		if err := burner.Start(); err != nil {
			return err
		}
		v.closers = append(v.closers, process{burner})
	}
	return sleep(ctx, s.delay)
}

// savedFiles are the earlier contents of files of the kernel, which Close writes back.
type savedFiles map[string][]byte

func (saved savedFiles) Close() (err error) {
	for path, content := range saved {
		err = errors.Join(err, os.WriteFile(path, content, 0))
	}
	return err
}

// setQueue applies the queue settings of s to a disk. Close the result before the disk: a loop device keeps its
// settings for its next user.
func (s volumeSpec) setQueue(disk *faultfs.Block) (saved savedFiles, err error) {
	settings := map[string]string{}
	if s.shortQueue {
		settings["nr_requests"] = "32"
		settings["max_sectors_kb"] = "256"
	}
	if s.noWBT {
		settings["wbt_lat_usec"] = "0"
	}
	saved = savedFiles{}
	for name, value := range settings {
		path := filepath.Join("/sys/block", filepath.Base(disk.Device()), "queue", name)
		old, err := os.ReadFile(path)
		if err == nil {
			saved[path] = old
			err = os.WriteFile(path, []byte(value), 0)
		}
		if err != nil {
			return saved, err
		}
	}
	return saved, nil
}

// mountPoint is a mounted faultfs volume of any kind.
type mountPoint interface {
	io.Closer
	Path() string
}

// add makes a new mount the top of the volume.
func (v *volume) add(m mountPoint, err error) error {
	if err == nil {
		v.dir = m.Path()
		v.closers = append(v.closers, m)
	}
	return err
}

// joinCgroupScript runs its arguments in the cgroup whose directory is $0.
const joinCgroupScript = `echo $$ > "$0/cgroup.procs" && exec "$@"`

// join adds a new cgroup to the wrapper.
func (v *volume) join(group *faultfs.Cgroup, err error) error {
	if err == nil {
		v.wrapper = append(v.wrapper, "sh", "-c", joinCgroupScript, group.Dir())
		v.closers = append(v.closers, group)
	}
	return err
}

// Close stops the burners, removes the cgroups and unmounts the volume.
func (v *volume) Close() error { return closeAll(v.closers) }

// closeAll closes in reverse order.
func closeAll(closers []io.Closer) (err error) {
	for _, c := range slices.Backward(closers) {
		closeInto(&err, c)
	}
	return err
}
