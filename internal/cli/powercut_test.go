package cli

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"storebench/internal/powercut"
)

// TestPowercutLogTimeout checks that the test ends when nothing reads its log.
func TestPowercutLogTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		unread, log := io.Pipe()
		defer unread.Close()
		began := time.Now()
		if err := writeLogLine(log, powercut.Line{Test: "a"}); err == nil || time.Since(began) != logTimeout {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}
