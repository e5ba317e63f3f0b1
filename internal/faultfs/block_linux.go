package faultfs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// Block is a mounted block volume. It is safe for concurrent use.
type Block struct {
	volume
	config BlockConfig
}

// mkfsOptions disable discard, which the FUSE file does not support, and ext4's lazy
// initialization, whose background writes would show up in Counts.
var mkfsOptions = map[string][]string{
	"ext4":  {"-q", "-F", "-E", "nodiscard,lazy_itable_init=0,lazy_journal_init=0"},
	"xfs":   {"-q", "-f", "-K"},
	"btrfs": {"-q", "-f", "-K"},
}

// NewBlock creates a disk, formats it and mounts it. The caller must Close it. If the process dies
// first, the supervisor tears the volume down.
func NewBlock(ctx context.Context, config BlockConfig) (*Block, error) {
	config.FS = cmp.Or(config.FS, defaultFS)
	if err := config.Check(); err != nil {
		return nil, err
	}
	config.Size -= config.Size % blockSize
	if err := CanBlock(config.FS); err != nil {
		return nil, fmt.Errorf("create %s volume: %w", config.FS, err)
	}
	b := &Block{volume: volume{kind: blockKind, seed: config.Seed}, config: config}
	if err := b.start(config.Dir); err != nil {
		return nil, err
	}
	if err := b.setUp(ctx); err != nil {
		return nil, errors.Join(err, b.Close())
	}
	return b, nil
}

// setUp serves the disk through FUSE, formats and mounts it, and starts the faults.
func (b *Block) setUp(ctx context.Context) error {
	diskDir, err := tempMountPoint(fmt.Sprintf("%s%d-", diskPrefix, b.supervisor.cmd.Process.Pid))
	if err != nil {
		return err
	}
	defer diskDir.dir.Close()
	if err := b.supervisor.removeOnExit(diskDir); err != nil {
		return err
	}
	if err := b.mountFUSE(diskDir, mountRequest{Kind: blockKind, Size: b.config.Size, Preallocate: b.config.Preallocate}); err != nil {
		return err
	}
	if err := b.supervisor.update(func(p *teardownPlan) { p.Disk = filepath.Join(filepath.Base(diskDir.path), diskFile) }); err != nil {
		return err
	}
	if err := b.attachAndMount(ctx, true); err != nil {
		return err
	}
	if b.config.WorldWritable {
		if err := chmodRoot("/dev/"+b.Device(), 0o777|os.ModeSticky); err != nil {
			return err
		}
	}
	// Make the new file system durable even if the device drops flushes.
	if _, err := b.call(request{Name: callCommit}); err != nil {
		return err
	}
	return b.SetFaults(b.config.Faults...)
}

// attachAndMount attaches a loop device to the disk, formats it if mkfs is set, and mounts it.
func (b *Block) attachAndMount(ctx context.Context, mkfs bool) (err error) {
	disk, err := openDisk(b.supervisor.plan.Source)
	if err != nil {
		return err
	}
	defer disk.Close()
	device, err := attach(ctx, disk)
	if err != nil {
		return err
	}
	// The mount holds its own reference. Ours must be closed for autoclear to detach the device.
	defer func() { err = errors.Join(err, device.Close()) }()
	name := filepath.Base(device.Name())
	if err := b.supervisor.update(func(p *teardownPlan) { p.Loop = name }); err != nil {
		return err
	}
	if mkfs {
		args := slices.Concat(mkfsOptions[b.config.FS], b.config.MkfsOptions, []string{device.Name()})
		if err := runTool(ctx, "mkfs."+b.config.FS, args...); err != nil {
			return err
		}
	}
	return b.target.mount(device.Name(), b.config.FS, strings.Join(b.config.MountOptions, ","))
}

// chmodRoot durably sets the mode of the root directory of the file system on device.
func chmodRoot(device string, mode os.FileMode) error {
	root, err := openRootOf(device)
	if err != nil {
		return err
	}
	defer root.Close()
	dir, err := os.Open(procPath(root))
	if err != nil {
		return err
	}
	return errors.Join(dir.Chmod(mode), dir.Sync(), dir.Close())
}

// openRootOf is openRoot for the newest mount of source.
func openRootOf(source string) (*os.File, error) {
	mounts, err := mountsOf(source)
	if err != nil || len(mounts) == 0 {
		return nil, errors.Join(fmt.Errorf("%s is not mounted", source), err)
	}
	return openRoot(mounts[0])
}

// openDisk opens the loop device's backing file in the FUSE file system mounted from source.
func openDisk(source string) (*os.File, error) {
	root, err := openRootOf(source)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	return os.OpenFile(filepath.Join(procPath(root), diskFile), os.O_RDWR, 0)
}

// runTool runs a command. The error includes its output.
func runTool(ctx context.Context, name string, args ...string) error {
	output, err := exec.CommandContext(ctx, name, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, strings.TrimSpace(string(output)))
	}
	return nil
}

// Device returns the name of the volume's loop device, such as loop3. PowerCut may change it.
func (b *Block) Device() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.supervisor.plan.Loop
}

// PowerCut simulates a power loss: all I/O fails, unflushed writes are discarded, and the file
// system is remounted and recovers from its journal. Faults are paused during the remount. If the
// volume is in use, PowerCut does nothing and returns EBUSY. After any other error the volume can
// only be closed.
func (b *Block) PowerCut(ctx context.Context) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err := b.resume(); err != nil {
		return err
	}
	loop := b.supervisor.plan.Loop
	if err := checkNotBusy("/dev/" + loop); err != nil {
		return fmt.Errorf("simulate power loss on %s: %w", b.target.path, err)
	}
	if _, err := b.call(request{Name: callPowerOff}); err != nil {
		return err
	}
	if err := withTimeout(unmountTimeout, func() error { return detach("/dev/" + loop) }); err != nil {
		return fmt.Errorf("unmount %s for the power loss: %w", b.target.path, err)
	}
	if err := waitDetached(loop, b.supervisor.plan.Disk); err != nil {
		return err
	}
	if _, err := b.call(request{Name: callPowerOn}); err != nil {
		return err
	}
	if err := b.attachAndMount(ctx, false); err != nil {
		return fmt.Errorf("mount after the power loss: %w", err)
	}
	_, err := b.call(request{Name: callResume})
	return err
}
