// Package reexec helps to re-execute the running binary as a child process.
package reexec

import (
	"fmt"
	"os"
	"runtime"
)

// selfExe refers to the running executable on Linux, even if it was renamed or removed.
const selfExe = "/proc/self/exe"

// Path returns a path to the running binary. On Linux, it refers to the running version even if an
// upgrade has replaced the file.
func Path() (string, error) {
	path, err := os.Executable()
	if err != nil {
		return "", fmt.Errorf("locate the executable: %w (on Linux, /proc must be mounted)", err)
	}
	self, err := os.Stat(selfExe)
	if err != nil || runtime.GOOS != "linux" {
		return path, nil
	}
	// If the file was removed from /tmp, anybody can put a link to it in its place, and later change that link.
	if named, err := os.Lstat(path); err == nil && os.SameFile(named, self) {
		return path, nil
	}
	return selfExe, nil
}
