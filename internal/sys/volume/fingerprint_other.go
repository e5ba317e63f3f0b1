//go:build !linux

package volume

// FingerprintOf returns ErrNotSupported.
func FingerprintOf(string) (Fingerprint, error) { return Fingerprint{}, ErrNotSupported }
