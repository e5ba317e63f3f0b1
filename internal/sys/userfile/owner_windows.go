package userfile

import (
	"io/fs"
	"os"
)

// Who may write where is not looked at on Windows, where making a link takes a right of its own.

func shared(fs.FileInfo) bool              { return false }
func owned(fs.FileInfo) bool               { return true }
func replaceable(_, _ fs.FileInfo) bool    { return true }
func sameOwner(*os.File, fs.FileInfo) bool { return true }
func keepOwner(*os.File, fs.FileInfo)      {}
