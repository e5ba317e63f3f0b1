// Package reexec is for processes that start this program once more: its file, and a process group
// of their own.
package reexec

import (
	"fmt"
	"os"
)

// running is this program's file on Linux, whatever became of its name.
const running = "/proc/self/exe"

// Path is the file of this program. A long run may outlive an upgrade, which removes or
// replaces the file: then Path still leads to the version that runs, where the system can
// tell (Linux).
func Path() (string, error) {
	path, err := os.Executable()
	if err != nil {
		return "", fmt.Errorf("find this program's file: %w (on Linux this needs /proc)", err)
	}
	mine, err := os.Stat(running)
	if err != nil {
		return path, nil // another system
	}
	if named, err := os.Stat(path); err == nil && os.SameFile(named, mine) {
		return path, nil
	}
	return running, nil
}
