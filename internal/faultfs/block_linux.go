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

// Block is a mounted block volume. Its methods may run concurrently.
type Block struct {
	volume
	config BlockConfig
}

// mkfsOptions keep mkfs from discarding, which a FUSE file cannot, and ext4
// from going on with it in the background, which would be counted later.
var mkfsOptions = map[string][]string{
	"ext4":  {"-q", "-F", "-E", "nodiscard,lazy_itable_init=0,lazy_journal_init=0"},
	"xfs":   {"-q", "-f", "-K"},
	"btrfs": {"-q", "-f", "-K"},
}

// NewBlock makes a disk and a file system on it and mounts it. Without an
// error the caller must Close it; should the program die first, the volume is
// taken down all the same.
func NewBlock(ctx context.Context, config BlockConfig) (*Block, error) {
	config.FS = cmp.Or(config.FS, defaultFS)
	if err := config.Check(); err != nil {
		return nil, err
	}
	config.Size -= config.Size % blockSize
	if err := CanBlock(config.FS); err != nil {
		return nil, fmt.Errorf("make %s: %w", config.FS, err)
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

func (b *Block) setUp(ctx context.Context) error {
	below, err := newPlace(fmt.Sprintf("%s%d-", diskPrefix, b.keeper.cmd.Process.Pid))
	if err != nil {
		return err
	}
	defer below.dir.Close()
	if err := b.keeper.remove(below); err != nil {
		return err
	}
	if err := b.mountFUSE(below, mountCall{Kind: blockKind, Size: b.config.Size, AtOnce: b.config.AtOnce}); err != nil {
		return err
	}
	if err := b.keeper.tell(func(p *plan) { p.Disk = filepath.Join(filepath.Base(below.path), diskFile) }); err != nil {
		return err
	}
	if err := b.attachAndMount(ctx, true); err != nil {
		return err
	}
	// What mkfs wrote is there for certain, whatever the device lies later.
	if _, err := b.call(call{Name: callCommit}); err != nil {
		return err
	}
	return b.SetFaults(b.config.Faults...)
}

// attachAndMount puts a loop device over the disk and mounts it.
func (b *Block) attachAndMount(ctx context.Context, mkfs bool) (err error) {
	disk, err := openDisk(b.keeper.plan.Source)
	if err != nil {
		return err
	}
	defer disk.Close()
	device, err := attach(ctx, disk)
	if err != nil {
		return err
	}
	// The mount keeps the device; ours must be closed for it to go by itself.
	defer func() { err = errors.Join(err, device.Close()) }()
	name := filepath.Base(device.Name())
	if err := b.keeper.tell(func(p *plan) { p.Loop = name }); err != nil {
		return err
	}
	if mkfs {
		args := slices.Concat(mkfsOptions[b.config.FS], b.config.MkfsOptions, []string{device.Name()})
		if err := run(ctx, "mkfs."+b.config.FS, args...); err != nil {
			return err
		}
	}
	return b.on.mount(device.Name(), b.config.FS, strings.Join(b.config.MountOptions, ","))
}

// openDisk opens the file of the server that lies below the loop device.
func openDisk(source string) (*os.File, error) {
	mounts, err := mountsOf(source)
	if err != nil || len(mounts) == 0 {
		return nil, errors.Join(errors.New("the FUSE file system of the disk is not mounted"), err)
	}
	root, err := openRoot(mounts[0])
	if err != nil {
		return nil, err
	}
	defer root.Close()
	return os.OpenFile(filepath.Join(through(root), diskFile), os.O_RDWR, 0)
}

// run runs a tool; its error holds what the tool said.
func run(ctx context.Context, name string, args ...string) error {
	said, err := exec.CommandContext(ctx, name, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, strings.TrimSpace(string(said)))
	}
	return nil
}

// Device returns the name of the loop device below the file system, such as
// loop3. A power cut may change it.
func (b *Block) Device() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.keeper.plan.Loop
}

// PowerCut turns the volume off and on again: everything fails, then all that
// was not durable is gone and the file system is mounted anew, recovering from
// its journal. The faults sleep until it is mounted and then go on as they
// were. While somebody has a file open on the volume or stands in it, nothing
// happens and the error is EBUSY. After any other error the volume is not
// usable and can only be closed.
func (b *Block) PowerCut(ctx context.Context) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err := b.goOn(); err != nil {
		return err
	}
	loop := b.keeper.plan.Loop
	if err := unused("/dev/" + loop); err != nil {
		return fmt.Errorf("cut the power of %s: %w", b.on.path, err)
	}
	if _, err := b.call(call{Name: callCut}); err != nil {
		return err
	}
	if err := within(unmountLimit, func() error { return detach("/dev/" + loop) }); err != nil {
		return fmt.Errorf("unmount %s for the power cut: %w", b.on.path, err)
	}
	if err := waitDetached(loop, b.keeper.plan.Disk); err != nil {
		return err
	}
	if _, err := b.call(call{Name: callRestore}); err != nil {
		return err
	}
	if err := b.attachAndMount(ctx, false); err != nil {
		return fmt.Errorf("mount after the power cut: %w", err)
	}
	_, err := b.call(call{Name: callResume})
	return err
}
