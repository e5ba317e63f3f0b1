package testcluster

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// maxErrorLines is the number of log lines included in an error.
const maxErrorLines = 6

// exitError returns the error for a server that exited unexpectedly.
func (n *Node) exitError(r *process) error {
	state := "process has not exited"
	select {
	case <-r.exited:
		state = cmp.Or(r.state, r.cmd.ProcessState.String())
	case <-time.After(requestTimeout):
	}
	last := n.lastLines()
	if strings.Contains(last, "address already in use") {
		return fmt.Errorf("%s: %w: %s", n.Name, errPortTaken, last)
	}
	return &ExitError{Node: n.Name, State: state, LastLog: last}
}

// ExitError reports that a server exited unexpectedly.
type ExitError struct {
	Node    string
	State   string // exit status or signal
	LastLog string // last log lines, if any
}

func (e *ExitError) Error() string {
	return fmt.Sprintf("nats-server %s exited unexpectedly (%s); %s", e.Node, e.State, describeLog(e.LastLog))
}

// Crashed reports whether the server itself failed. That excludes signals, clean exits, and fatal
// errors of the Go runtime, which indicate a lack of memory or threads.
func (e *ExitError) Crashed() bool {
	return strings.HasPrefix(e.State, "exit status ") && e.State != "exit status 0" && !strings.Contains(e.LastLog, "fatal error: ")
}

// describeLog formats a server's last log lines for an error message.
func describeLog(lines string) string {
	if lines == "" {
		return "no log output"
	}
	return "last log lines: " + lines
}
