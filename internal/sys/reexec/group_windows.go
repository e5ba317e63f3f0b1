package reexec

import "syscall"

// OwnGroup keeps the console's Ctrl-C from a process: it goes only to whoever decides.
func OwnGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}
