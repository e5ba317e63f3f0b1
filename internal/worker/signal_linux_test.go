package worker_test

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"storebench/internal/worker"
)

// TestWorkerStopped: the silence of a worker that a signal has stopped is not that of a volume, also when it goes on just before its end.
func TestWorkerStopped(t *testing.T) {
	t.Parallel()
	for _, continued := range []bool{false, true} {
		p, err := worker.Start[int]("it", "sleep", nil)
		if err != nil {
			t.Fatal(err)
		}
		defer p.Stop(0)
		if err := errors.Join(syscall.Kill(p.PID(), syscall.SIGSTOP), unix.Waitid(unix.P_PID, p.PID(), nil, unix.WSTOPPED|unix.WNOWAIT, nil)); err != nil {
			t.Fatal(err)
		}
		if continued {
			_ = syscall.Kill(p.PID(), syscall.SIGCONT)
		}
		err = p.Await(t.Context(), worker.Timeouts{Total: 10 * step}, func(worker.Message[int]) {})
		if err == nil || errors.Is(err, worker.ErrTimeout) || !strings.Contains(err.Error(), "a signal stopped") {
			t.Errorf("continued %v: %v", continued, err)
		}
	}
}
