//go:build !linux

package powercut

import "errors"

// openDeviceCache: only Linux is asked to go round the page cache.
func openDeviceCache(string, tag) (writer, error) { return nil, errors.ErrUnsupported }
