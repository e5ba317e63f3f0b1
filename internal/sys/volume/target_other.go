//go:build !linux

package volume

import "os"

func tryCreate(dir *os.Root) (owner uint32, err error) { return createNamed(dir) }

// fdPath returns path, because there is no equivalent of /proc/self/fd.
func fdPath(_ *os.File, path string) string { return path }
