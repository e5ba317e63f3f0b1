//go:build unix

package reexec

import "syscall"

// OwnGroup puts a child in its own process group, so that Ctrl-C reaches only the parent.
func OwnGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
