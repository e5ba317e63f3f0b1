//go:build e2e && linux

package faultfs_test

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"storebench/internal/faultfs"
	"storebench/internal/testutil/volumetest"
)

// victimEnv makes the test binary create a volume and wait to be killed.
const victimEnv = "FAULTFS_TEST_VICTIM"

func TestMain(m *testing.M) {
	faultfs.ServeIfChild()
	if what := os.Getenv(victimEnv); what != "" {
		fmt.Println(runVictim(what))
		select {} // until killed
	}
	os.Exit(volumetest.Run(m.Run))
}

// eventually polls check until it returns nil, and fails the test after a minute. Orphaned
// processes cannot be waited for in any other way.
func eventually(t *testing.T, check func() error) {
	t.Helper()
	const limit = time.Minute
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for {
		err := check()
		if err == nil {
			return
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			t.Fatalf("after %v: %v", limit, err)
		}
	}
}
