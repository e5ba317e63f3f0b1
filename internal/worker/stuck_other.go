//go:build !linux

package worker

import "time"

// Stuck believes that who does not end after its kill waits for the volume: nothing here tells
// more.
func (p *Process[E]) Stuck() bool { return true }

// wasStopped cannot be told here.
func wasStopped(int) bool { return false }

// waits cannot be told here.
func waits(int) []string { return nil }

// cpuTime cannot be told here.
func cpuTime(int) time.Duration { return 0 }
