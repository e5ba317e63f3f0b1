//go:build !linux

package probes

// Settle does nothing: syncfs is Linux only, so a round may pay for a part of
// its own preparation here.
func Settle(string) error { return nil }
