//go:build !linux

package powercut

import "errors"

// openDeviceCache needs O_DIRECT, which is only used on Linux.
func openDeviceCache(string, tag) (writer, error) { return nil, errors.ErrUnsupported }
