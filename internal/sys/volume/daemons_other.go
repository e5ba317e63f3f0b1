//go:build !linux

package volume

import "storebench/results/system"

// Servers finds nobody: only Linux shows who serves a volume.
func Servers(f system.Volume) (processes []int, threads []string) { return nil, nil }
