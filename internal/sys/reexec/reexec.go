// Package reexec helps to start this program again as a child process.
package reexec

import (
	"fmt"
	"os"
)

// selfExe refers to the running executable on Linux, even if it was renamed or removed.
const selfExe = "/proc/self/exe"

// Path returns a path to this program. On Linux, it refers to the running version even if an
// upgrade has replaced the file.
func Path() (string, error) {
	path, err := os.Executable()
	if err != nil {
		return "", fmt.Errorf("find this program's file: %w (on Linux this needs /proc)", err)
	}
	self, err := os.Stat(selfExe)
	if err != nil {
		return path, nil // not Linux
	}
	if named, err := os.Stat(path); err == nil && os.SameFile(named, self) {
		return path, nil
	}
	return selfExe, nil
}
