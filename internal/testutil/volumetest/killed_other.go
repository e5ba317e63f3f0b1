//go:build !linux

package volumetest

func claim(string) error { return nil }

// clearKilled does nothing: no volumes are made here.
func clearKilled() error { return nil }
