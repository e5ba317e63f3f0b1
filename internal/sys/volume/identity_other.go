//go:build !linux && !darwin && !freebsd && !netbsd && !openbsd && !dragonfly && !windows

package volume

import (
	"io/fs"
	"os"
)

// identityOf returns the unknown identity.
func identityOf(*os.File) (Identity, error) { return Identity{}, nil }

func ownerOf(fs.FileInfo) uint32 { return 0 }
