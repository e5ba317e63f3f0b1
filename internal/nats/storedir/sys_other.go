//go:build !linux

package storedir

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// user has access to everything: ownership is checked only on Linux.
type user struct{}

func serverUser(*os.Root, *uint32) user { return user{} }

func (user) checkAccess(fs.FileInfo) string { return "" }

func isIOError(err error) bool { return errors.Is(err, syscall.EIO) }

func disableReadahead(*os.File) {}
