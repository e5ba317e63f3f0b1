package doctor

import (
	"fmt"
	"os"
	"testing"

	"storebench/internal/worker"
)

// TestMain lets the test binary serve as a worker.
func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == worker.Command {
		if err := worker.Serve(Handlers[os.Args[2]], os.Stdin, os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	m.Run()
}
