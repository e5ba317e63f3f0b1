package testcluster

import (
	"os"
)

// killGroup kills only leader, because Windows has no equivalent of a group signal.
func killGroup(leader int) {
	if p, err := os.FindProcess(leader); err == nil {
		_ = p.Kill()
	}
}
