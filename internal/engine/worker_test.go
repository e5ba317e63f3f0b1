package engine

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"storebench/internal/sys/volume"
	processes "storebench/internal/worker"
	"storebench/probes"
	"storebench/results/measure"
)

func TestKindOf(t *testing.T) {
	file := func(err error) error { return &fs.PathError{Op: "write", Path: "1.blk", Err: err} }
	link := func(err error) error { return &os.LinkError{Op: "rename", Old: "a", New: "b", Err: err} }
	connection := func(err error) error {
		return &net.OpError{Op: "read", Net: "tcp", Err: os.NewSyscallError("read", err)}
	}
	tests := []struct {
		name string
		err  error
		want errorKind
	}{
		{"refused", fmt.Errorf("target: %w", volume.ErrUnusable), kindUsage},
		{"full", file(syscall.ENOSPC), kindSpace},
		{"an I/O error", file(syscall.EIO), kindVolume},
		{"an I/O error without a file", fmt.Errorf("sync: %w", syscall.EIO), kindVolume},
		{"a FUSE server that died", fmt.Errorf("write: %w", file(syscall.ENOTCONN)), kindVolume},
		{"one that died in the operation", errors.Join(errors.New("removal"), file(syscall.ECONNABORTED)), kindVolume},
		{"one that died in a rename", link(syscall.ENOTCONN), kindVolume},
		{"a client's connection", fmt.Errorf("publish: %w", connection(syscall.ENOTCONN)), kindTool},
		{"a client's connection that was cut", connection(syscall.ECONNABORTED), kindTool},
		{"a connection beside a missing file", errors.Join(file(fs.ErrNotExist), connection(syscall.ENOTCONN)), kindTool},
		{"a server that only the volume crashes", fmt.Errorf("%w: exit status 2", probes.ErrVolume), kindVolume},
		{"anything else", errors.New("no"), kindTool},
	}
	for _, test := range tests {
		if got := kindOf(test.err); got != test.want {
			t.Errorf("%s: %v is of kind %q, want %q", test.name, test.err, got, test.want)
		}
	}
}

// Operations that failed count against a volume. So none are told of that failed by no fault of its own.
func TestFailuresThatDoNotCount(t *testing.T) {
	t.Chdir(".") // the round enters its scratch directory
	s := scratchIn(t, t.TempDir())
	for ends, counts := range map[error]bool{syscall.EMFILE: false, syscall.EFBIG: false, syscall.ENOSPC: false, syscall.ENOENT: false, syscall.EIO: true, syscall.ENOTSUP: true} {
		probe := &fakeProbe{gave: []measure.Measurement{{Metric: "election"}}, run: func(*probes.Env) error { return fmt.Errorf("19 of 48 groups failed: %w", ends) }}
		var told strings.Builder
		w := &worker{out: processes.NewEncoder(&told)}
		if err := w.exercise(t.Context(), roundTask{Scratch: s.Place, Name: "round"}, probe); !errors.Is(err, ends) || strings.Contains(told.String(), "election") != counts {
			t.Errorf("%v: it ended with %v and told %s; want its figures: %v", ends, err, &told, counts)
		}
	}
}

// Nor is anything told of a round whose process was stopped, by its step or by its canary.
func TestStoppedRound(t *testing.T) {
	t.Chdir(".")
	s := scratchIn(t, t.TempDir())
	stoppedFor = func() time.Duration { return 5 * time.Second }
	defer func() { stoppedFor = measure.Stopped }()
	probe := &fakeProbe{gave: []measure.Measurement{{Metric: "election"}}, run: func(*probes.Env) error { return probes.ErrCut }}
	var told strings.Builder
	w := &worker{out: processes.NewEncoder(&told)}
	err := w.exercise(t.Context(), roundTask{Scratch: s.Place, Name: "round", Canary: map[string]string{"every": "10s"}}, probe)
	if err == nil || kindOf(err) != kindTool || !strings.Contains(err.Error(), "stopped for 5.0 s") || strings.Contains(told.String(), "metric") {
		t.Errorf("it ended with %v and told %s", err, &told)
	}
}
