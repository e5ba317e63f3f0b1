//go:build unix

package worker_test

import (
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"
)

// TestStopped: the time for which the waiting process itself is stopped, as by Ctrl-Z, is no
// silence of the worker.
func TestStopped(t *testing.T) {
	for range 4 { // what is heard first afterwards is chance
		t.Run("", func(t *testing.T) {
			t.Parallel()
			listener := exec.Command(os.Args[0], "listen")
			listener.Stderr = t.Output()
			if err := listener.Start(); err != nil {
				t.Fatal(err)
			}
			for range 3 {
				time.Sleep(4 * step)
				_ = listener.Process.Signal(syscall.SIGSTOP)
				time.Sleep(1200 * time.Millisecond)
				_ = listener.Process.Signal(syscall.SIGCONT)
			}
			if err := listener.Wait(); err != nil {
				t.Error(err)
			}
		})
	}
}

// Nor is it a part of the time that the worker has for all of its task.
func TestStoppedForTheWholeWait(t *testing.T) {
	t.Parallel()
	listener := exec.Command(os.Args[0], "doze")
	out, err := listener.StdoutPipe()
	if err == nil {
		err = listener.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	start := time.Now()
	_, _ = out.Read(make([]byte, 1))
	_ = listener.Process.Signal(syscall.SIGSTOP)
	const stop = 1500 * time.Millisecond
	early := time.Since(start) < time.Second/2 // else it may have ended before
	time.Sleep(stop)
	_ = listener.Process.Signal(syscall.SIGCONT)
	start = time.Now()
	if err := listener.Wait(); err != nil || early && time.Since(start) < time.Second/4 {
		t.Errorf("it waited for %v more, and ended with %v", time.Since(start), err)
	}
}
