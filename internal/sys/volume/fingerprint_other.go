//go:build !linux

package volume

// FingerprintOf knows nothing here.
func FingerprintOf(string) (Fingerprint, error) { return Fingerprint{}, ErrNotSupported }
