package task

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"syscall"
	"testing"

	"storebench/internal/sys/volume"
	"storebench/internal/worker"
	"storebench/probes"
)

func TestClassify(t *testing.T) {
	file := func(err error) error { return &fs.PathError{Op: "write", Path: "1.blk", Err: err} }
	link := func(err error) error { return &os.LinkError{Op: "rename", Old: "a", New: "b", Err: err} }
	connection := func(err error) error {
		return &net.OpError{Op: "read", Net: "tcp", Err: os.NewSyscallError("read", err)}
	}
	tests := []struct {
		name string
		err  error
		want worker.Kind
	}{
		{"refused", fmt.Errorf("target: %w", volume.ErrUnusable), KindUsage},
		{"full", file(syscall.ENOSPC), KindSpace},
		{"an I/O error", file(syscall.EIO), KindVolume},
		{"an I/O error without a file", fmt.Errorf("sync: %w", syscall.EIO), KindVolume},
		{"a FUSE server that died", fmt.Errorf("write: %w", file(syscall.ENOTCONN)), KindVolume},
		{"one that died in the operation", errors.Join(errors.New("removal"), file(syscall.ECONNABORTED)), KindVolume},
		{"one that died in a rename", link(syscall.ENOTCONN), KindVolume},
		{"a client's connection", fmt.Errorf("publish: %w", connection(syscall.ENOTCONN)), KindTool},
		{"a client's connection that was cut", connection(syscall.ECONNABORTED), KindTool},
		{"a connection beside a missing file", errors.Join(file(fs.ErrNotExist), connection(syscall.ENOTCONN)), KindTool},
		{"a server that only the volume crashes", fmt.Errorf("%w: exit status 2", probes.ErrVolume), KindVolume},
		{"anything else", errors.New("no"), KindTool},
	}
	for _, test := range tests {
		if got := Classify(test.err); got != test.want {
			t.Errorf("%s: %v is of kind %q, want %q", test.name, test.err, got, test.want)
		}
	}
}
