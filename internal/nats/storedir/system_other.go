//go:build !linux

package storedir

import (
	"io/fs"
	"os"
)

// mounted cannot tell: only Linux says of a directory that it is where a mount begins.
func mounted(folder, folder) string { return "" }

// user may do all here: owners are not looked at.
type user struct{ only uint32 }

func userOf(*os.Root, *uint32) user { return user{} }

func (user) denied(fs.FileInfo) string { return "" }

// notAhead is a hint that only Linux takes.
func notAhead(*os.File) {}
