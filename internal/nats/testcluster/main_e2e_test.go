//go:build e2e && linux

package testcluster

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"testing"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/internal/testutil/volumetest"
)

// testTimeout is generous, so that it expires only on a hang.
const testTimeout = time.Minute

// parentCommand starts a cluster from the JSON Options on stdin, prints the servers' PIDs, and
// waits until it is killed.
const parentCommand = "cluster-parent"

// TestMain also lets the test binary act as a server or as the parent of a cluster.
func TestMain(m *testing.M) {
	var err error
	switch subcommand(os.Args) {
	case Command:
		err = Serve(os.Stdin, os.Stdout, natsfs.ServeNode)
	case parentCommand:
		err = runParent()
	default:
		os.Exit(volumetest.Run(m.Run))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// subcommand returns the first command-line argument, or "".
func subcommand(args []string) string {
	if len(args) < 2 {
		return ""
	}
	return args[1]
}

// runParent implements parentCommand.
func runParent() error {
	var opts Options
	ctx, stop := context.WithTimeout(context.Background(), testTimeout)
	defer stop()
	in := json.NewDecoder(os.Stdin)
	if err := in.Decode(&opts); err != nil {
		return err
	}
	c, err := Start(ctx, opts)
	if err != nil {
		return err
	}
	if _, err := c.WaitFormed(ctx); err != nil {
		return err
	}
	var pids []int
	for _, n := range c.Nodes() {
		pids = append(pids, n.PID())
	}
	if err := json.NewEncoder(os.Stdout).Encode(pids); err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, in.Buffered())
	if err == nil {
		_, err = io.Copy(io.Discard, os.Stdin)
	}
	return err
}
