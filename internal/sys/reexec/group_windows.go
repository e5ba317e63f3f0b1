package reexec

import "syscall"

// NewProcessGroup puts a child in its own process group, so that Ctrl-C reaches only the parent.
func NewProcessGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}
