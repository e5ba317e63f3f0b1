package worker

import (
	"fmt"
	"io/fs"
	"syscall"
	"testing"
)

func TestClassifySystemFault(t *testing.T) {
	for name, fault := range map[string]error{
		"medium error":               syscall.ENODATA,
		"target error":               syscall.EREMOTEIO,
		"transport error":            syscall.ENOLINK,
		"block layer checksum error": syscall.EILSEQ,
		"corrupt file system":        syscall.EUCLEAN,
		"file system checksum error": syscall.EBADMSG,
	} {
		err := fmt.Errorf("round: %w", &fs.PathError{Op: "fsync", Path: "1.blk", Err: fault})
		if got := Classify(err); got != KindVolume {
			t.Errorf("%s: Classify(%v) = %q, want %q", name, err, got, KindVolume)
		}
	}
}
