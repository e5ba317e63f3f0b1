//go:build unix

package ssh

import (
	"os/exec"
	"syscall"
)

// newCommand returns a command that runs line, which is in the syntax of the shell, with args. It has a session of its
// own. Ctrl-C then reaches only this program, and the ssh for a jump host, which does not inherit BatchMode, fails at
// once instead of waiting for an answer on the terminal.
func newCommand(line string, args []string) *exec.Cmd {
	cmd := exec.Command("/bin/sh", append([]string{"-c", "exec env " + line + ` "$@"`, CommandVariable}, args...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return cmd
}

// kill ends a command of newCommand, and any proxy that it has started.
func kill(cmd *exec.Cmd) { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
