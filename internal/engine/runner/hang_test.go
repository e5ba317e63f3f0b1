package runner

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// sequenceOf returns a function that yields the samples in turn, and then repeats the last one.
func sequenceOf(samples []ioActivity) func() ioActivity {
	return func() ioActivity {
		next := samples[0]
		if len(samples) > 1 {
			samples = samples[1:]
		}
		return next
	}
}

var (
	idle      = ioActivity{}
	completed = ioActivity{completed: true}
	inFlight  = ioActivity{inFlight: true}
	blocked   = ioActivity{blocked: true}
	unblocked = ioActivity{blocked: true, unblocked: true}
)

// Only a volume with pending I/O gets a test write.
func TestAwaitStall(t *testing.T) {
	for _, test := range []struct {
		name    string
		samples []ioActivity
		stalled bool
	}{
		{"idle", []ioActivity{idle}, false},
		{"busy", []ioActivity{completed}, false},
		{"slow", []ioActivity{inFlight, completed, inFlight, completed}, false},
		{"device stops", []ioActivity{completed, inFlight}, true},
		{"no device", []ioActivity{idle, blocked}, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				if got := awaitStall(ctx, sequenceOf(test.samples)); got != test.stalled {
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
		samples []ioActivity
		hung    bool
	}{
		{"healthy", time.Millisecond, []ioActivity{idle}, false},
		{"slow test write", 9500 * time.Millisecond, []ioActivity{blocked}, false},
		{"long queue in the device", never, []ioActivity{inFlight, inFlight, completed, inFlight}, false},
		{"long queue without a device", never, []ioActivity{blocked, unblocked, blocked, unblocked, blocked}, false},
		{"hung device", never, []ioActivity{inFlight}, true},
		{"hung device behind a cache", time.Millisecond, []ioActivity{inFlight}, true},
		{"no device, or frozen", never, []ioActivity{blocked}, true},
		{"worker exits during the hang", never, []ioActivity{blocked, unblocked, blocked}, true},
		{"waits are not visible", never, []ioActivity{idle}, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				done := make(chan struct{})
				write := time.AfterFunc(test.write, func() { close(done) })
				defer write.Stop()
				if _, hung := awaitProgress(t.Context(), done, sequenceOf(test.samples)); hung != test.hung {
					t.Errorf("hung = %v, want %v", hung, test.hung)
				}
			})
		})
	}
}
