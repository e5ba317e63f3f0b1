//go:build !linux

package volume

import "os"

// SyncData stands in for fdatasync. It also syncs metadata (F_FULLFSYNC on macOS, FlushFileBuffers
// on Windows).
func SyncData(f *os.File) error { return f.Sync() }
