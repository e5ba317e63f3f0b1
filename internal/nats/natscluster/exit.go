package natscluster

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// toldLines is how many of a server's last lines an error carries.
const toldLines = 6

// ended is the error of a server that ended by itself.
func (n *Node) ended(r *run) error {
	state := "its process has not ended"
	select {
	case <-r.exited:
		state = cmp.Or(r.state, r.cmd.ProcessState.String())
	case <-time.After(requestWait):
	}
	last := n.lastLines()
	if strings.Contains(last, "address already in use") {
		return fmt.Errorf("%s: %w: %s", n.Name, errPortTaken, last)
	}
	return &EndedError{Node: n.Name, State: state, Last: last}
}

// EndedError is a server that ended by itself.
type EndedError struct {
	Node  string
	State string // how its process ended
	Last  string // of its log; empty when it logged nothing
}

func (e *EndedError) Error() string {
	return fmt.Sprintf("nats-server %s ended by itself (%s); %s", e.Node, e.State, lastWords(e.Last))
}

// Crashed says whether it failed by itself. A signal comes from outside, and one that
// was asked to stop ends well. Go's runtime ends one that gets no more threads or memory with a fatal error.
func (e *EndedError) Crashed() bool {
	return strings.HasPrefix(e.State, "exit status ") && e.State != "exit status 0" && !strings.Contains(e.Last, "fatal error: ")
}

func lastWords(lines string) string {
	if lines == "" {
		return "it logged nothing"
	}
	return "its last lines: " + lines
}
