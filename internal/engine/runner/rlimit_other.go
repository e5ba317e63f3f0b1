//go:build !linux

package runner

// checkResourceLimits is implemented on Linux only.
func (*Step) checkResourceLimits() error { return nil }
