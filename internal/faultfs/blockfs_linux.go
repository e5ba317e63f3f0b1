package faultfs

import (
	"context"
	"errors"
	"os"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// diskFile is the name of the only file of a block volume's FUSE file system.
const diskFile = "disk"

// maxRequest is the kernel's limit on the size of a FUSE request, in bytes.
const maxRequest = 1 << 20

// diskRoot is the root of a block volume's FUSE file system. It contains only diskFile.
type diskRoot struct {
	fs.Inode
	node *diskNode
}

// OnAdd creates diskFile.
func (r *diskRoot) OnAdd(ctx context.Context) {
	attr := fs.StableAttr{Mode: syscall.S_IFREG}
	r.AddChild(diskFile, r.NewPersistentInode(ctx, r.node, attr), false)
}

// diskNode exposes a disk as the FUSE file that backs the loop device.
type diskNode struct {
	fs.Inode
	interceptor *interceptor
	disk        *disk
	size        int64
}

var (
	_ fs.NodeGetattrer = (*diskNode)(nil)
	_ fs.NodeOpener    = (*diskNode)(nil)
	_ fs.NodeReader    = (*diskNode)(nil)
	_ fs.NodeWriter    = (*diskNode)(nil)
	_ fs.NodeFsyncer   = (*diskNode)(nil)
	_ fs.NodeAllocater = (*diskNode)(nil)
)

// Getattr reports the size of the disk.
func (n *diskNode) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	out.Mode = syscall.S_IFREG | 0o600
	out.Size = uint64(n.size)
	out.Nlink = 1
	return 0
}

// Open bypasses the page cache. The file system on the loop device has its own, and a second one
// would hide reads and reorder writes.
func (n *diskNode) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_DIRECT_IO | fuse.FOPEN_PARALLEL_DIRECT_WRITES, 0
}

// Read serves a device read. Like all handlers here it ignores its context, which the Go runtime's
// signals would cancel by interrupting the FUSE request.
func (n *diskNode) Read(_ context.Context, _ fs.FileHandle, dest []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	remaining := max(0, n.size-off)
	length := min(int64(len(dest)), remaining)
	if err := n.interceptor.intercept(operation{op: opRead, bytes: length, at: off}); err != nil {
		return nil, errnoOf(err)
	}
	n.disk.readAt(dest[:length], off)
	return fuse.ReadResultData(dest[:length]), 0
}

// Write serves a device write.
func (n *diskNode) Write(_ context.Context, _ fs.FileHandle, data []byte, off int64) (uint32, syscall.Errno) {
	if off+int64(len(data)) > n.size {
		return 0, syscall.ENOSPC
	}
	if err := n.interceptor.intercept(operation{op: opWrite, bytes: int64(len(data)), at: off}); err != nil {
		return 0, errnoOf(err)
	}
	n.disk.writeAt(data, off)
	return uint32(len(data)), 0
}

// Fsync serves a device cache flush.
func (n *diskNode) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	err := n.interceptor.intercept(operation{op: opFlush})
	if err == nil {
		n.disk.commit()
	}
	return errnoOf(err)
}

// Allocate is not supported, so that the kernel writes zeros instead of discarding.
func (n *diskNode) Allocate(context.Context, fs.FileHandle, uint64, uint64, uint32) syscall.Errno {
	return syscall.EOPNOTSUPP
}

// errnoOf converts the result of interceptor.intercept to a FUSE status.
func errnoOf(err error) syscall.Errno {
	var errno syscall.Errno
	switch {
	case err == nil || errors.Is(err, errSkip):
		return 0
	case errors.As(err, &errno):
		return errno
	}
	return syscall.EIO
}

// serveDisk mounts and serves the FUSE file system of a block volume.
func serveDisk(m *mountRequest, g *interceptor, d *disk) (*fuse.Server, error) {
	forever := time.Hour // the attributes never change
	opts := m.options()
	opts.AllowOther = false // write access to the disk would let a user create root-owned files
	opts.AttrTimeout, opts.EntryTimeout = &forever, &forever
	opts.ExtraCapabilities = fuse.CAP_ASYNC_DIO
	return mountFUSE(&diskRoot{node: &diskNode{interceptor: g, disk: d, size: m.Size}}, opts)
}

// options returns the FUSE mount options that block and file volumes share.
func (m *mountRequest) options() *fs.Options {
	return &fs.Options{MountOptions: fuse.MountOptions{
		DirectMountStrict: true, // as root, without fusermount
		FsName:            m.Source,
		Name:              "faultfs",
		AllowOther:        true,
		MaxWrite:          maxRequest,
		MaxBackground:     128, // the queue depth of a loop device
		DisableXAttrs:     true,
		// Passthrough would bypass the faults.
		DisabledCapabilities: fuse.CAP_PASSTHROUGH,
	}}
}

// mountFUSE mounts root on the directory inherited as mountPointFD and serves it in the background.
// fs.Mount cannot be used: it accesses the new mount through the descriptor's path, which still
// refers to the directory underneath.
func mountFUSE(root fs.InodeEmbedder, opts *fs.Options) (*fuse.Server, error) {
	target := os.NewFile(mountPointFD, "mount point")
	defer target.Close()
	served, err := fuse.NewServer(fs.NewNodeFS(root, opts), procPath(target), &opts.MountOptions)
	if err != nil {
		return nil, err
	}
	go served.Serve()
	return served, nil
}
