//go:build !linux

package worker

import "time"

// Stuck assumes that a process that survives a kill is waiting for the volume.
func (p *Process[E]) Stuck() bool { return true }

// wasStopped is not available on this platform.
func wasStopped(int) bool { return false }

// kernelWaits is not available on this platform.
func kernelWaits(int) []string { return nil }

// cpuTime is not available on this platform.
func cpuTime(int) time.Duration { return 0 }
