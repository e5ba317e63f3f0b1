//go:build unix

package natscluster

import "syscall"

// killGroup kills a process that leads a group of its own, and the others in it.
func killGroup(leader int) {
	_ = syscall.Kill(-leader, syscall.SIGKILL) // they may be gone already
}
