//go:build !unix

package command

import (
	"io/fs"
	"os"
)

// ownerOf counts every file as this user's, because files have no user IDs here.
func ownerOf(fs.FileInfo) int { return os.Geteuid() }
