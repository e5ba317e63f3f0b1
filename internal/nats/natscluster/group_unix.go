//go:build unix

package natscluster

import "syscall"

// killGroup kills the process group of leader.
func killGroup(leader int) {
	_ = syscall.Kill(-leader, syscall.SIGKILL)
}
