package probes_test

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"storebench/internal/nats/natscluster"
	"storebench/internal/nats/natsfs"
)

// TestMain lets the test binary also run as a nats-server.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == natscluster.Command {
		if err := natscluster.Serve(os.Stdin, os.Stdout, natsfs.ServeNode); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	// Parallel tests spend most of their time waiting for elections.
	if err := flag.Set("test.parallel", "8"); err != nil {
		panic(err)
	}
	os.Exit(m.Run())
}
