//go:build !linux

package volumetest

func claim(string) error { return nil }

// removeAbandoned does nothing: volumes are created only on Linux.
func removeAbandoned() error { return nil }
