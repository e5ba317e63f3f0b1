//go:build !linux

package probes

// Settle does nothing, because only Linux has syncfs. A round may include the writeback of its
// setup.
func Settle(string) error { return nil }
