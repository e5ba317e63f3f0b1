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

// attachTries bounds how often another program may snatch a free loop device
// away between asking for its number and taking it.
const attachTries = 100

// attach puts a free loop device over the file. The device goes by itself when
// it is closed and nothing is mounted from it; the caller closes it.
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
	return nil, errors.New("no free loop device: others take each before we can")
}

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

// liesOver says whether the loop device lies over the disk, whatever the directories above that
// are called by now.
func liesOver(loop, disk string) bool {
	name, err := os.ReadFile(filepath.Join("/sys/block", loop, "loop/backing_file"))
	return err == nil && strings.Contains(string(name), "/"+disk)
}

// waitDetached waits until the loop device no longer lies over the disk. btrfs lets go of its device some
// time after the unmount, on a busy machine after seconds.
func waitDetached(loop, disk string) error {
	if waitFor(unmountLimit, func() bool { return !liesOver(loop, disk) }) {
		return nil
	}
	return fmt.Errorf("%w: close what is open on the volume, which still uses %s", unix.EBUSY, loop)
}
