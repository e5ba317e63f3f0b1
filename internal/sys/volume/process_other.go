//go:build !linux

package volume

import "os"

// BootID is empty: only Linux tells one start of a machine from another, so elsewhere no
// process is ever provably dead.
func BootID() string { return "" }

func pidNamespace() string { return "" }

func processLives(int) bool { return true }

// sharedVolume: not looked at here. Locks are taken for what they say.
func sharedVolume(*os.File) bool { return false }

// mountPoint: without a mount table only an opened directory shows it (sameMount).
func mountPoint(string) bool { return false }
