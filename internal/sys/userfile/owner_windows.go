package userfile

import (
	"io/fs"
	"os"
)

// Ownership is not checked on Windows, where creating a symlink requires a privilege.

func writableByOthers(fs.FileInfo) bool    { return false }
func trustedFile(fs.FileInfo) bool         { return true }
func replaceable(_, _ fs.FileInfo) bool    { return true }
func sameOwner(*os.File, fs.FileInfo) bool { return true }
func copyOwner(*os.File, fs.FileInfo)      {}
