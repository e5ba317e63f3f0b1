package natscluster

import (
	"os"
)

// killGroup kills a process; the system knows no group of it.
func killGroup(leader int) {
	if p, err := os.FindProcess(leader); err == nil {
		_ = p.Kill() // it may be gone already
	}
}
