//go:build !race

package running

import (
	"flag"
	"log"
	"os"
	"testing"
)

// TestMain raises the default of -parallel, which is the number of CPUs. A check lasts at least MinDuration of
// real time, and its light load leaves the CPUs mostly idle. The command line overrides this value.
//
// The race detector keeps the default, because it multiplies the CPU use, and the checks have timeouts.
func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", "32"); err != nil {
		log.Fatal(err)
	}
	os.Exit(m.Run())
}
