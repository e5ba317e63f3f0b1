package natscluster

import "syscall"

// diesWithParent has the kernel kill the child when its parent ends.
func diesWithParent() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
