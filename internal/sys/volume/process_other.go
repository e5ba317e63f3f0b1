//go:build !linux

package volume

import "os"

// BootID returns "". Without a boot ID, a run's process is never known to have exited.
func BootID() string { return "" }

func pidNamespace() string { return "" }

func processExists(int) bool { return true }

// sharedVolume returns false, so locks are always trusted.
func sharedVolume(*os.File) bool { return false }

// isMountPoint returns false. sameMount detects the mount once the directory is open.
func isMountPoint(string) bool { return false }
