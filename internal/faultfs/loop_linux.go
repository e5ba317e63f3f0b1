package faultfs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

const loopControl = "/dev/loop-control"

// attachTries limits the retries when another process claims a free loop device before we configure
// it.
const attachTries = 100

// attach attaches a free loop device to the backing file. The caller must close the device, which
// detaches automatically once it is closed and unmounted.
func attach(ctx context.Context, backing *os.File) (*os.File, error) {
	control, err := os.OpenFile(loopControl, os.O_RDWR, 0)
	if err != nil {
		return nil, fmt.Errorf("loop devices: %w", err)
	}
	defer control.Close()
	for range attachTries {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		device, err := attachFree(control, backing)
		if !errors.Is(err, unix.EBUSY) {
			return device, err
		}
	}
	return nil, errors.New("no free loop device: other processes keep claiming them")
}

// attachFree makes one attempt at attach. It returns EBUSY if another process claimed the device
// first.
func attachFree(control, backing *os.File) (*os.File, error) {
	n, err := unix.IoctlRetInt(int(control.Fd()), unix.LOOP_CTL_GET_FREE)
	if err != nil {
		return nil, fmt.Errorf("free loop device: %w", err)
	}
	device, err := os.OpenFile(fmt.Sprintf("/dev/loop%d", n), os.O_RDWR, 0)
	if err != nil {
		return nil, fmt.Errorf("loop device: %w", err)
	}
	config := unix.LoopConfig{
		Fd:   uint32(backing.Fd()),
		Info: unix.LoopInfo64{Flags: unix.LO_FLAGS_AUTOCLEAR | unix.LO_FLAGS_DIRECT_IO},
	}
	if err := unix.IoctlLoopConfigure(int(device.Fd()), &config); err != nil {
		_ = device.Close()
		return nil, fmt.Errorf("configure %s: %w", device.Name(), err)
	}
	return device, nil
}

// isBackedBy reports whether the loop device's backing file is disk, a relative path, so that
// renaming its ancestors has no effect.
func isBackedBy(loop, disk string) bool {
	name, err := os.ReadFile(filepath.Join("/sys/block", loop, "loop/backing_file"))
	return err == nil && strings.Contains(string(name), "/"+disk)
}

// waitDetached waits until the loop device is detached from disk. btrfs releases its device
// asynchronously, on a busy machine seconds after the unmount.
func waitDetached(loop, disk string) error {
	if waitFor(unmountTimeout, func() bool { return !isBackedBy(loop, disk) }) {
		return nil
	}
	return fmt.Errorf("%w: %s is still in use: close all files on the volume", unix.EBUSY, loop)
}
