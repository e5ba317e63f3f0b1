package faultfs

import (
	"bytes"
	"errors"
	"fmt"
	"sync"

	"golang.org/x/sys/unix"
)

const blockSize = 4 << 10 // the unit of durability

// disk is a disk in memory. Its methods may run concurrently.
type disk struct {
	mu      sync.RWMutex
	blocks  []byte  // what a reader sees
	isDirty []bool  // by block: written since the last commit
	dirty   []int64 // these blocks
	before  []byte  // what they held at the last commit, in the same order: a power cut brings it back
}

// newDisk makes a disk of a whole number of blocks. It is there until the process ends. It takes
// its memory as it is written to, or all at once: on a virtual machine the host may have to find
// it first, and a write then waits for 5 to 20 ms.
func newDisk(size int64, atOnce bool) (*disk, error) {
	d := &disk{isDirty: make([]bool, size/blockSize)}
	for _, part := range []*[]byte{&d.blocks, &d.before} {
		memory, err := unix.Mmap(-1, 0, int(size), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON|unix.MAP_NORESERVE)
		if err != nil {
			return nil, fmt.Errorf("memory for a disk of %d bytes: %w", size, err)
		}
		// With small pages the first write to each block takes several times as long as the next.
		_ = unix.Madvise(memory, unix.MADV_HUGEPAGE) // an older kernel has only small ones
		*part = memory
	}
	if atOnce {
		if err := unix.Madvise(d.blocks, unix.MADV_POPULATE_WRITE); err != nil && !errors.Is(err, unix.EINVAL) { // unknown before Linux 5.14
			return nil, fmt.Errorf("take %d bytes of memory for a disk: %w", size, err)
		}
	}
	return d, nil
}

// readAt fills p with what lies at off.
func (d *disk) readAt(p []byte, off int64) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	copy(p, d.blocks[off:])
}

// writeAt puts p at off. It is not durable before the next commit.
func (d *disk) writeAt(p []byte, off int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if bytes.Equal(p, d.blocks[off:off+int64(len(p))]) {
		return // a file system that is made anew writes many zeros, which need no memory
	}
	for b := off / blockSize; b*blockSize < off+int64(len(p)); b++ {
		if !d.isDirty[b] {
			copy(d.before[len(d.dirty)*blockSize:], d.blocks[b*blockSize:(b+1)*blockSize])
			d.isDirty[b], d.dirty = true, append(d.dirty, b)
		}
	}
	copy(d.blocks[off:], p)
}

// commit makes durable all that was written.
func (d *disk) commit() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.settle()
}

// cut forgets all that is not durable.
func (d *disk) cut() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i, b := range d.dirty {
		copy(d.blocks[b*blockSize:], d.before[i*blockSize:(i+1)*blockSize])
	}
	d.settle()
}

func (d *disk) settle() {
	for _, b := range d.dirty {
		d.isDirty[b] = false
	}
	d.dirty = d.dirty[:0]
}
