package runner

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// replay returns a function that yields the samples in turn, and then repeats the last one.
func replay(samples []activity) func() activity {
	return func() activity {
		next := samples[0]
		if len(samples) > 1 {
			samples = samples[1:]
		}
		return next
	}
}

var (
	idle      = activity{}
	completed = activity{completed: true}
	inFlight  = activity{inFlight: true}
	blocked   = activity{blocked: true}
	unblocked = activity{blocked: true, unblocked: true}
)

// Only a volume with pending I/O gets a test write.
func TestAwaitStall(t *testing.T) {
	for _, test := range []struct {
		name    string
		samples []activity
		stalled bool
	}{
		{"idle", []activity{idle}, false},
		{"busy", []activity{completed}, false},
		{"slow", []activity{inFlight, completed, inFlight, completed}, false},
		{"device stops", []activity{completed, inFlight}, true},
		{"no device", []activity{idle, blocked}, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				if got := awaitStall(ctx, replay(test.samples)); got != test.stalled {
					t.Errorf("awaitStall() = %v, want %v", got, test.stalled)
				}
			})
		})
	}
}

func TestAwaitProgress(t *testing.T) {
	const never = time.Hour
	for _, test := range []struct {
		name    string
		write   time.Duration // latency of the test write
		samples []activity
		hung    bool
	}{
		{"healthy", time.Millisecond, []activity{idle}, false},
		{"slow test write", 9500 * time.Millisecond, []activity{blocked}, false},
		{"long queue in the device", never, []activity{inFlight, inFlight, completed, inFlight}, false},
		{"long queue without a device", never, []activity{blocked, unblocked, blocked, unblocked, blocked}, false},
		{"hung device", never, []activity{inFlight}, true},
		{"hung device behind a cache", time.Millisecond, []activity{inFlight}, true},
		{"no device, or frozen", never, []activity{blocked}, true},
		{"worker exits during the hang", never, []activity{blocked, unblocked, blocked}, true},
		{"waits are not visible", never, []activity{idle}, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				done := make(chan struct{})
				write := time.AfterFunc(test.write, func() { close(done) })
				defer write.Stop()
				if _, hung := awaitProgress(t.Context(), done, replay(test.samples)); hung != test.hung {
					t.Errorf("hung = %v, want %v", hung, test.hung)
				}
			})
		})
	}
}
