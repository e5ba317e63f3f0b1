//go:build unix

package testcluster

import "syscall"

// killGroup kills the process group of leader.
func killGroup(leader int) {
	_ = syscall.Kill(-leader, syscall.SIGKILL)
}
