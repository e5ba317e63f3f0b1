//go:build !linux

package volume

// Servers finds nobody: only Linux shows who serves a volume.
func (f Facts) Servers() (processes []int, threads []string) { return nil, nil }
