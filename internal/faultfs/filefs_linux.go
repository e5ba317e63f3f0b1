package faultfs

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// fileNode is a file or directory of a file volume. Operations that it does not override go to the
// backing directory without faults.
type fileNode struct {
	*fs.LoopbackNode
	interceptor *interceptor
	uncached    bool
}

var (
	_ fs.NodeWrapChilder     = (*fileNode)(nil)
	_ fs.NodeOpener          = (*fileNode)(nil)
	_ fs.NodeCreater         = (*fileNode)(nil)
	_ fs.NodeRenamer         = (*fileNode)(nil)
	_ fs.NodeUnlinker        = (*fileNode)(nil)
	_ fs.NodeSetattrer       = (*fileNode)(nil)
	_ fs.NodeMkdirer         = (*fileNode)(nil)
	_ fs.NodeRmdirer         = (*fileNode)(nil)
	_ fs.NodeMknoder         = (*fileNode)(nil)
	_ fs.NodeSymlinker       = (*fileNode)(nil)
	_ fs.NodeLinker          = (*fileNode)(nil)
	_ fs.NodeTmpfiler        = (*fileNode)(nil)
	_ fs.NodeOpendirHandler  = (*fileNode)(nil)
	_ fs.NodeCopyFileRanger  = (*fileNode)(nil)
	_ fs.FileFsyncer         = (*fileHandle)(nil)
	_ fs.FileWriter          = (*fileHandle)(nil)
	_ fs.FileWritever        = (*fileHandle)(nil)
	_ fs.FileReader          = (*fileHandle)(nil)
	_ fs.FileAllocater       = (*fileHandle)(nil)
	_ fs.FilePassthroughFder = (*fileHandle)(nil)
	_ fs.FileFsyncdirer      = (*dirHandle)(nil)
)

// applyFaults applies the faults to a metadata operation and returns the injected error, if any.
func (n *fileNode) applyFaults(o op) syscall.Errno {
	return errnoOf(n.interceptor.intercept(operation{op: o}))
}

// WrapChild applies the same faults to child nodes.
func (n *fileNode) WrapChild(_ context.Context, ops fs.InodeEmbedder) fs.InodeEmbedder {
	if child, ok := ops.(*fs.LoopbackNode); ok {
		return &fileNode{LoopbackNode: child, interceptor: n.interceptor, uncached: n.uncached}
	}
	return ops
}

// Open opens a file of the backing directory.
func (n *fileNode) Open(ctx context.Context, flags uint32) (fs.FileHandle, uint32, syscall.Errno) {
	if errno := n.applyFaults(opOpen); errno != 0 {
		return nil, 0, errno
	}
	if flags&unix.O_ACCMODE != unix.O_RDONLY || flags&unix.O_TRUNC != 0 {
		if errno := n.applyFaults(opChange); errno != 0 {
			return nil, 0, errno
		}
	}
	h, _, errno := n.LoopbackNode.Open(ctx, flags&^unix.O_SYNC)
	return n.wrapFile(h, flags, errno)
}

// Create creates and opens a file.
func (n *fileNode) Create(ctx context.Context, name string, flags, mode uint32, out *fuse.EntryOut) (*fs.Inode, fs.FileHandle, uint32, syscall.Errno) {
	if errno := n.applyFaults(opCreate); errno != 0 {
		return nil, nil, 0, errno
	}
	child, h, _, errno := n.LoopbackNode.Create(ctx, name, flags&^unix.O_SYNC, mode, out)
	wrapped, fuseFlags, errno := n.wrapFile(h, flags, errno)
	return child, wrapped, fuseFlags, errno
}

// Tmpfile creates an unnamed file (O_TMPFILE).
func (n *fileNode) Tmpfile(ctx context.Context, flags, mode uint32, out *fuse.EntryOut) (*fs.Inode, fs.FileHandle, uint32, syscall.Errno) {
	if errno := n.applyFaults(opCreate); errno != 0 {
		return nil, nil, 0, errno
	}
	child, h, _, errno := n.LoopbackNode.Tmpfile(ctx, flags&^unix.O_SYNC, mode, out)
	wrapped, fuseFlags, errno := n.wrapFile(h, flags, errno)
	return child, wrapped, fuseFlags, errno
}

// wrapFile wraps an open file so that faults apply to it. Callers clear O_SYNC on the backing file,
// because the kernel already sends an fsync after each write. With direct I/O it does not, so the
// handle syncs instead.
func (n *fileNode) wrapFile(h fs.FileHandle, flags uint32, errno syscall.Errno) (fs.FileHandle, uint32, syscall.Errno) {
	if errno != 0 {
		return nil, 0, errno
	}
	file, ok := h.(*fs.LoopbackFile)
	if !ok {
		return nil, 0, syscall.EIO
	}
	wrapped := &fileHandle{LoopbackFile: file, interceptor: n.interceptor}
	if !n.uncached && flags&unix.O_DIRECT == 0 {
		return wrapped, 0, 0
	}
	wrapped.syncWrites = flags&unix.O_DSYNC != 0
	return wrapped, fuse.FOPEN_DIRECT_IO, 0
}

// Rename renames within the volume.
func (n *fileNode) Rename(ctx context.Context, name string, parent fs.InodeEmbedder, newName string, flags uint32) syscall.Errno {
	if errno := n.applyFaults(opRename); errno != 0 {
		return errno
	}
	return n.LoopbackNode.Rename(ctx, name, parent, newName, flags)
}

// Unlink removes a file.
func (n *fileNode) Unlink(ctx context.Context, name string) syscall.Errno {
	if errno := n.applyFaults(opUnlink); errno != 0 {
		return errno
	}
	return n.LoopbackNode.Unlink(ctx, name)
}

// Rmdir removes a directory.
func (n *fileNode) Rmdir(ctx context.Context, name string) syscall.Errno {
	if errno := n.applyFaults(opChange); errno != 0 {
		return errno
	}
	return n.LoopbackNode.Rmdir(ctx, name)
}

// Mkdir creates a directory.
func (n *fileNode) Mkdir(ctx context.Context, name string, mode uint32, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	if errno := n.applyFaults(opChange); errno != 0 {
		return nil, errno
	}
	return n.LoopbackNode.Mkdir(ctx, name, mode, out)
}

// Mknod creates a special file.
func (n *fileNode) Mknod(ctx context.Context, name string, mode, dev uint32, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	if errno := n.applyFaults(opChange); errno != 0 {
		return nil, errno
	}
	return n.LoopbackNode.Mknod(ctx, name, mode, dev, out)
}

// Symlink creates a symbolic link.
func (n *fileNode) Symlink(ctx context.Context, target, name string, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	if errno := n.applyFaults(opChange); errno != 0 {
		return nil, errno
	}
	return n.LoopbackNode.Symlink(ctx, target, name, out)
}

// Link creates a hard link.
func (n *fileNode) Link(ctx context.Context, target fs.InodeEmbedder, name string, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	if errno := n.applyFaults(opChange); errno != 0 {
		return nil, errno
	}
	return n.LoopbackNode.Link(ctx, target, name, out)
}

// Setattr changes size, mode, owner or times.
func (n *fileNode) Setattr(ctx context.Context, h fs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	if errno := n.applyFaults(opChange); errno != 0 {
		return errno
	}
	return n.LoopbackNode.Setattr(ctx, h, in, out)
}

// CopyFileRange is not supported, so that the kernel falls back to read and write, to which faults
// apply.
func (n *fileNode) CopyFileRange(context.Context, fs.FileHandle, uint64, *fs.Inode, fs.FileHandle, uint64, uint64, uint64) (uint32, syscall.Errno) {
	return 0, syscall.EOPNOTSUPP
}

// OpendirHandle opens a directory so that faults apply to its fsync.
func (n *fileNode) OpendirHandle(ctx context.Context, flags uint32) (fs.FileHandle, uint32, syscall.Errno) {
	h, fuseFlags, errno := n.LoopbackNode.OpendirHandle(ctx, flags)
	if errno != 0 {
		return nil, 0, errno
	}
	stream, ok := h.(dirStream)
	if !ok {
		return nil, 0, syscall.EIO
	}
	return &dirHandle{dirStream: stream, interceptor: n.interceptor}, fuseFlags, 0
}

// fileHandle is an open file of a file volume.
type fileHandle struct {
	*fs.LoopbackFile
	interceptor *interceptor
	syncWrites  bool // each write is followed by an fsync
}

// PassthroughFd disables passthrough, which would bypass the faults.
func (h *fileHandle) PassthroughFd() (int, bool) { return -1, false }

// Read reads from the backing file.
func (h *fileHandle) Read(ctx context.Context, dest []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	err := h.interceptor.intercept(operation{op: opRead, bytes: int64(len(dest))})
	if errors.Is(err, errFlip) {
		return h.readFlipped(ctx, dest, off)
	}
	if err != nil {
		return nil, errnoOf(err)
	}
	return h.LoopbackFile.Read(ctx, dest, off)
}

// readFlipped reads from the backing file, and flips a bit in the middle of the data.
func (h *fileHandle) readFlipped(ctx context.Context, dest []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	result, errno := h.LoopbackFile.Read(ctx, dest, off)
	if errno != 0 {
		return nil, errno
	}
	data, status := result.Bytes(dest)
	if len(data) > 0 {
		data[len(data)/2] ^= 1
	}
	return fuse.ReadResultData(data), syscall.Errno(status)
}

// Write writes to the backing file.
func (h *fileHandle) Write(ctx context.Context, data []byte, off int64) (uint32, syscall.Errno) {
	if err := h.interceptor.intercept(operation{op: opWrite, bytes: int64(len(data))}); err != nil {
		return 0, errnoOf(err)
	}
	n, errno := h.LoopbackFile.Write(ctx, data, off)
	return h.syncIfNeeded(ctx, n, errno)
}

// Writev writes several buffers, which count as one operation.
func (h *fileHandle) Writev(ctx context.Context, buffers [][]byte, off int64) (uint32, syscall.Errno) {
	var length int64
	for _, p := range buffers {
		length += int64(len(p))
	}
	if err := h.interceptor.intercept(operation{op: opWrite, bytes: length}); err != nil {
		return 0, errnoOf(err)
	}
	n, errno := h.LoopbackFile.Writev(ctx, buffers, off)
	return h.syncIfNeeded(ctx, n, errno)
}

// syncIfNeeded calls fsync after a successful write if syncWrites is set, and returns the write's
// result.
func (h *fileHandle) syncIfNeeded(ctx context.Context, n uint32, errno syscall.Errno) (uint32, syscall.Errno) {
	if errno == 0 && h.syncWrites {
		errno = h.Fsync(ctx, 0)
	}
	return n, errno
}

// Fsync serves fsync and fdatasync.
func (h *fileHandle) Fsync(ctx context.Context, flags uint32) syscall.Errno {
	if err := h.interceptor.intercept(operation{op: opFsync}); err != nil {
		return errnoOf(err)
	}
	return h.LoopbackFile.Fsync(ctx, flags)
}

// Allocate serves fallocate. It counts as a modification, but not toward byte limits.
func (h *fileHandle) Allocate(ctx context.Context, off, length uint64, mode uint32) syscall.Errno {
	if errno := errnoOf(h.interceptor.intercept(operation{op: opChange})); errno != 0 {
		return errno
	}
	return h.LoopbackFile.Allocate(ctx, off, length, mode)
}

// dirStream is the method set of go-fuse's directory handle.
type dirStream interface {
	fs.FileReaddirenter
	fs.FileSeekdirer
	fs.FileReleasedirer
	fs.FileFsyncdirer
}

// dirHandle is an open directory of a file volume.
type dirHandle struct {
	dirStream
	interceptor *interceptor
}

// Fsyncdir syncs the backing directory, unless a fault makes it a no-op.
func (h *dirHandle) Fsyncdir(ctx context.Context, flags uint32) syscall.Errno {
	err := h.interceptor.intercept(operation{op: opFsyncDir})
	if errors.Is(err, errSkip) {
		return 0
	}
	if err != nil {
		return errnoOf(err)
	}
	return h.dirStream.Fsyncdir(ctx, flags)
}

// serveFiles mounts and serves the FUSE file system of a file volume.
func serveFiles(m *mountRequest, g *interceptor) (*fuse.Server, error) {
	root, err := fs.NewLoopbackRoot(m.Backing)
	if err != nil {
		return nil, fmt.Errorf("backing directory %s: %w", m.Backing, err)
	}
	loop, ok := root.(*fs.LoopbackNode)
	if !ok {
		return nil, fmt.Errorf("loopback of %s has unexpected type %T", m.Backing, root)
	}
	node := &fileNode{LoopbackNode: loop, interceptor: g, uncached: m.Uncached}
	loop.RootData.RootNode = node
	second := time.Second // as a network file system would
	opts := m.options()
	opts.AttrTimeout, opts.EntryTimeout = &second, &second
	opts.NullPermissions = true
	return mountFUSE(node, opts)
}
