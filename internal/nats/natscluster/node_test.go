package natscluster

import (
	"context"
	"errors"
	"net"
	"slices"
	"testing"
)

// TestCloseLeaves: of a cluster's servers those that do not end are named, and no other.
func TestCloseLeaves(t *testing.T) {
	c := &Cluster{opts: Options{Program: "nats-server"}}
	for i := range c.nodes {
		stdin, other := net.Pipe()
		defer other.Close()
		r := &run{stdin: stdin, answers: make(chan []byte), exited: make(chan struct{})}
		close(r.answers)
		if i != 1 {
			close(r.exited)
		}
		c.nodes[i] = &Node{cluster: c, run: r}
	}
	ended, end := context.WithCancel(t.Context())
	end()
	for range 20 { // what has ended is told, whatever else has
		var left *LeftError
		if err := c.Close(ended); !errors.As(err, &left) || !slices.Equal(left.Nodes, []int{1}) {
			t.Fatalf("%v, want that server 1 is left", err)
		}
	}
}

func TestCrashed(t *testing.T) {
	for last, want := range map[string]bool{"": true, "[unknown] panic: no block": true, "[warning] Waiting; [unknown] fatal error: newosproc": false} {
		if got := (&EndedError{State: "exit status 2", Last: last}).Crashed(); got != want {
			t.Errorf("after %q it has crashed: %v", last, got)
		}
	}
}
