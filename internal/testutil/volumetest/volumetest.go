// Package volumetest creates volumes for end-to-end tests: with injected faults, or on real storage software
// (see Stack). They need root, FUSE and loop devices; a missing prerequisite fails the test.
package volumetest

import (
	"testing"

	"storebench/internal/faultfs"
)

// Block creates a block volume, by default of 512 MiB, and closes it when the test ends.
func Block(t testing.TB, config faultfs.BlockConfig) *faultfs.Block {
	t.Helper()
	Require(t, "loop", faultfs.CanBlock(config.FS))
	if config.Size == 0 {
		config.Size = 512 << 20
	}
	b, err := faultfs.NewBlock(t.Context(), config)
	if err != nil {
		t.Fatalf("create block volume: %v", err)
	}
	t.Cleanup(func() { closeVolume(t, b) })
	return b
}

// File creates a FUSE volume, by default over a temporary directory, and closes it when the test ends.
func File(t testing.TB, config faultfs.FileConfig) *faultfs.File {
	t.Helper()
	if config.Backing == "" {
		config.Backing = t.TempDir()
	}
	f, err := faultfs.NewFile(t.Context(), config)
	if err != nil {
		t.Fatalf("create file volume: %v", err)
	}
	t.Cleanup(func() { closeVolume(t, f) })
	return f
}

// Faults parses faults or fails the test.
func Faults(t testing.TB, texts ...string) []faultfs.Fault {
	t.Helper()
	faults, err := faultfs.ParseFaults(texts...)
	if err != nil {
		t.Fatal(err)
	}
	return faults
}

// Require fails the test if err is not nil. what names the prerequisite that was checked.
func Require(t testing.TB, what string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("this test needs %s: %v", what, err)
	}
}

// closeVolume clears the faults first, because a process that is blocked by one keeps the volume busy.
func closeVolume(t testing.TB, v interface {
	SetFaults(...faultfs.Fault) error
	Close() error
}) {
	t.Helper()
	_ = v.SetFaults() // the test may have closed it
	if err := v.Close(); err != nil {
		t.Errorf("close volume: %v", err)
	}
}
