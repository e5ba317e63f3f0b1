package rehearsal

import (
	"os"

	"golang.org/x/sys/unix"
)

// memoryFile returns a file that has no name and is on no disk. It disappears with the last process that has it open.
func memoryFile(content []byte) (*os.File, error) {
	fd, err := unix.MemfdCreate("storebench", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("memfd_create", err)
	}
	f := os.NewFile(uintptr(fd), "a file in memory")
	_, err = f.Write(content)
	return f, err
}
