//go:build !linux

package volume

import "storebench/results/system"

// Servers returns nothing, because the information is only available on Linux.
func Servers(f system.Volume) (processes []int, threads []string) { return nil, nil }
