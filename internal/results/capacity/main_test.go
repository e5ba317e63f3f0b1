package capacity_test

import (
	"os"
	"runtime/debug"
	"testing"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // the generated cases make much garbage
	os.Exit(m.Run())
}
