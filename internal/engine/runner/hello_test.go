package runner

import (
	"runtime/debug"
	"testing"
)

// The hosts of a check must run the same nats-server code, even if they were built from the same commit of storebench.
func TestBuildsOfForksDiffer(t *testing.T) {
	info := &debug.BuildInfo{Main: debug.Module{Version: "v1.2.3"}}
	for fork, want := range map[string]string{"": "v1.2.3", "1a2b3c4d": "v1.2.3 with nats-server fork 1a2b3c4d"} {
		if got := describeBuild(info, fork); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
