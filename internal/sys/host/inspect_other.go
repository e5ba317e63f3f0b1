//go:build !linux

package host

import (
	"context"
	"runtime"
	"time"
)

// Look finds out nothing yet on this system; Unread says so.
func Look(context.Context, Question) Facts {
	return Facts{At: time.Now().UTC(), Unread: []Unread{{What: "the machine", Why: "on " + runtime.GOOS + " it is not looked at; only Linux shows enough"}}}
}

// Own tells nothing yet on this system.
func Own() Facts { return Facts{At: time.Now().UTC()} }
