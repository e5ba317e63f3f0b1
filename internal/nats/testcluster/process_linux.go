package testcluster

import "syscall"

// childProcAttr puts a child in its own process group and has it killed when its parent exits.
func childProcAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
