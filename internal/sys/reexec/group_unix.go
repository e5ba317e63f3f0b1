//go:build unix

package reexec

import "syscall"

// OwnGroup gives a process a group of its own: the terminal sends Ctrl-C to the shell's, and
// so only to whoever decides.
func OwnGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
