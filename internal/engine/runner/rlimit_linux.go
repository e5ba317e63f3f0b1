package runner

import (
	"os"

	"golang.org/x/sys/unix"

	"storebench/internal/cmderr"
)

// Every worker needs baseFiles descriptors and baseThreads threads, and may write a file of maxFileSize.
const (
	baseFiles, baseThreads = 256, 64
	maxFileSize            = 64 << 20
)

// checkResourceLimits returns an error if a limit of this process would make a round of s fail.
func (s *Step) checkResourceLimits() error {
	parallel := uint64(s.Info().ParallelIO) // each holds a file, its directory and a thread
	for _, l := range []struct {
		resource   int
		need       uint64
		what, flag string
		unit       uint64 // of the shell's flag
	}{
		{unix.RLIMIT_NOFILE, baseFiles + 2*parallel, "open files (RLIMIT_NOFILE)", "-n", 1},
		{unix.RLIMIT_NPROC, baseThreads + parallel, "threads (RLIMIT_NPROC)", "-u", 1},
		{unix.RLIMIT_FSIZE, maxFileSize, "bytes per file (RLIMIT_FSIZE)", "-f", 512},
	} {
		var limit unix.Rlimit
		exempt := l.resource == unix.RLIMIT_NPROC && os.Geteuid() == 0
		if unix.Getrlimit(l.resource, &limit) == nil && limit.Cur < l.need && !exempt {
			return cmderr.Usagef("step %s needs %d %s, and this process may have %d: raise the limit, as with ulimit %s %d",
				s.Title(), l.need, l.what, limit.Cur, l.flag, l.need/l.unit)
		}
	}
	return nil
}
