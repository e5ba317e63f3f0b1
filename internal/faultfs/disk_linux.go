package faultfs

import (
	"bytes"
	"errors"
	"fmt"
	"sync"

	"golang.org/x/sys/unix"
)

const blockSize = 4 << 10 // the unit of durability

// disk is an in-memory block device with a volatile write cache. It is safe for concurrent use.
type disk struct {
	mu      sync.RWMutex
	blocks  []byte  // current contents
	isDirty []bool  // by block: written since the last commit
	dirty   []int64 // indexes of the dirty blocks
	before  []byte  // their contents at the last commit, in the same order
}

// newDisk creates a disk of size bytes, a multiple of blockSize. Its memory is never freed. It is
// allocated on first write, which can take 5 to 20 ms on a virtual machine, unless preallocate is
// set.
func newDisk(size int64, preallocate bool) (*disk, error) {
	d := &disk{isDirty: make([]bool, size/blockSize)}
	for _, part := range []*[]byte{&d.blocks, &d.before} {
		memory, err := unix.Mmap(-1, 0, int(size), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON|unix.MAP_NORESERVE)
		if err != nil {
			return nil, fmt.Errorf("map %d bytes of memory for the disk: %w", size, err)
		}
		// Without huge pages, the first write to each block is several times slower than later ones.
		_ = unix.Madvise(memory, unix.MADV_HUGEPAGE) // best effort
		*part = memory
	}
	if preallocate {
		if err := unix.Madvise(d.blocks, unix.MADV_POPULATE_WRITE); err != nil && !errors.Is(err, unix.EINVAL) { // unsupported before Linux 5.14
			return nil, fmt.Errorf("preallocate %d bytes of memory for the disk: %w", size, err)
		}
	}
	return d, nil
}

// readAt reads len(p) bytes at offset off.
func (d *disk) readAt(p []byte, off int64) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	copy(p, d.blocks[off:])
}

// writeAt writes p at offset off. It is not durable until the next commit.
func (d *disk) writeAt(p []byte, off int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if bytes.Equal(p, d.blocks[off:off+int64(len(p))]) {
		return // avoids allocating memory for the zeros that mkfs writes
	}
	for b := off / blockSize; b*blockSize < off+int64(len(p)); b++ {
		if !d.isDirty[b] {
			copy(d.before[len(d.dirty)*blockSize:], d.blocks[b*blockSize:(b+1)*blockSize])
			d.isDirty[b] = true
			d.dirty = append(d.dirty, b)
		}
	}
	copy(d.blocks[off:], p)
}

// commit makes all writes durable.
func (d *disk) commit() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.clearDirty()
}

// rollback discards the writes since the last commit, as a power loss does.
func (d *disk) rollback() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i, b := range d.dirty {
		copy(d.blocks[b*blockSize:], d.before[i*blockSize:(i+1)*blockSize])
	}
	d.clearDirty()
}

// clearDirty marks all blocks clean. The caller holds mu.
func (d *disk) clearDirty() {
	for _, b := range d.dirty {
		d.isDirty[b] = false
	}
	d.dirty = d.dirty[:0]
}
