package powercutcmd

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"storebench/internal/powercut"
)

// TestPowercutLogTimeout checks that writing the log times out without a reader.
func TestPowercutLogTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		unread, log := io.Pipe()
		defer unread.Close()
		start := time.Now()
		if err := writeLogLine(log, powercut.Line{Test: "a"}); err == nil || time.Since(start) != logTimeout {
			t.Errorf("writeLogLine() = %v after %v, want an error after %v", err, time.Since(start), logTimeout)
		}
	})
}
