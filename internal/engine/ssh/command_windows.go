package ssh

import (
	"os/exec"
	"strings"

	"storebench/internal/sys/reexec"
)

// newCommand returns a command that runs the words of line with args.
func newCommand(line string, args []string) *exec.Cmd {
	words := append(strings.Fields(line), args...)
	cmd := exec.Command(words[0], words[1:]...)
	cmd.SysProcAttr = reexec.NewProcessGroup()
	return cmd
}

// kill ends a command of newCommand.
func kill(cmd *exec.Cmd) { _ = cmd.Process.Kill() }
