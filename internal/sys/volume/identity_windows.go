package volume

import (
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/windows"
)

func identityOf(f *os.File) (Identity, error) {
	var info windows.ByHandleFileInformation
	if err := windows.GetFileInformationByHandle(windows.Handle(f.Fd()), &info); err != nil {
		return Identity{}, fmt.Errorf("identify %s: %w", f.Name(), err)
	}
	return Identity{Device: uint64(info.VolumeSerialNumber), File: uint64(info.FileIndexHigh)<<32 | uint64(info.FileIndexLow)}, nil
}

// ownerOf returns 0, because Windows has no UIDs.
func ownerOf(fs.FileInfo) uint32 { return 0 }
