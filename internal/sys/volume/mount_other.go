//go:build !unix

package volume

import "os"

// sameMount returns true. Mount points are links here, and links are never followed.
func sameMount(_, _ *os.File) (bool, error) { return true, nil }
