package probes_test

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"storebench/internal/natscluster"
)

// TestRaftServerStopped: publishes that waited for a server which somebody has stopped are not kept.
func TestRaftServerStopped(t *testing.T) {
	p := propose(t, "20s")
	end := under(t, p, env(t, p, roundDir(t), 3*time.Second))
	server := slices.Min(children(t, natscluster.Command))
	if err := syscall.Kill(server, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	if r := ended(t, end); r.err == nil || !strings.Contains(r.err.Error(), "a signal stopped a server") || len(r.measured) > 0 {
		t.Errorf("%d measurements, %v", len(r.measured), r.err)
	}
}
