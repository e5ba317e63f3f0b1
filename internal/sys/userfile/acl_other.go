//go:build unix && !linux

package userfile

// listed is for Linux: elsewhere the mode of a directory says nothing of its access list.
func listed() bool { return false }
