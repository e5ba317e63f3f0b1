//go:build !linux

package runner

// checkResourceLimits is implemented on Linux only.
func (*step) checkResourceLimits() error { return nil }
