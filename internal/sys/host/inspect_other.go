//go:build !linux

package host

import (
	"context"
	"time"
)

// Inspect returns no facts: it is implemented only for Linux.
func Inspect(context.Context, []string) Facts {
	return Facts{At: time.Now().UTC(), ReadFailures: []ReadFailure{{Item: "kernel log and SMART health", Reason: "supported only on Linux"}}}
}
