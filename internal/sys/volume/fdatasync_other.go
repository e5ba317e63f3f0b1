//go:build !linux

package volume

import "os"

// SyncData makes a file durable. fdatasync is Linux only; what stands in for
// it here (F_FULLFSYNC on macOS, FlushFileBuffers on Windows) syncs metadata
// too.
func SyncData(f *os.File) error { return f.Sync() }
