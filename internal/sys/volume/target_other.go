//go:build !linux

package volume

import "os"

func tryCreate(dir *os.Root) (owner uint32, err error) { return createNamed(dir) }

// reach: here only the path leads to a directory.
func reach(_ *os.File, path string) string { return path }
