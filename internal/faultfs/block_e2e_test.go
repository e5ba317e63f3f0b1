//go:build e2e && linux

package faultfs_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"storebench/internal/faultfs"
	"storebench/internal/testutil/volumetest"
)

var fileSystems = []string{"ext4", "xfs"}

// create creates a file or fails the test. The caller closes it.
func create(t testing.TB, path string, flags int) *os.File {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|flags, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// appendSync appends zeros to f and fsyncs it.
func appendSync(f *os.File, bytes int) error {
	if _, err := f.Write(make([]byte, bytes)); err != nil {
		return err
	}
	return f.Sync()
}

// alignedBuffer returns a page-aligned buffer for O_DIRECT.
func alignedBuffer(t testing.TB, bytes int) []byte {
	t.Helper()
	b, err := unix.Mmap(-1, 0, bytes, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := unix.Munmap(b); err != nil {
			t.Error(err)
		}
	})
	return b
}

// counts returns the I/O counters of v or fails the test.
func counts(t *testing.T, v interface {
	Counts() (faultfs.Counts, error)
}) faultfs.Counts {
	t.Helper()
	c, err := v.Counts()
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// Each type of request reaches the injector. TestInject covers the delay values.
func TestBlockDelays(t *testing.T) {
	b := volumetest.Block(t, faultfs.BlockConfig{})
	f := create(t, filepath.Join(b.Path(), "direct"), unix.O_DIRECT)
	defer f.Close()
	buffer := alignedBuffer(t, 64<<10)
	for _, tc := range []struct {
		fault string
		do    func() error
	}{
		{"write 100ms", func() error { _, err := f.WriteAt(buffer, 0); return err }},
		{"read 100ms", func() error { _, err := f.ReadAt(buffer, 0); return err }},
		{"flush 100ms", f.Sync},
	} {
		if err := b.SetFaults(volumetest.Faults(t, tc.fault)...); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		if err := tc.do(); err != nil || time.Since(began) < 100*time.Millisecond {
			t.Errorf("%s: took %v, error %v; want at least 100ms, nil", tc.fault, time.Since(began), err)
		}
	}
	if c := counts(t, b); c.Flushes == 0 || c.Writes == 0 {
		t.Errorf("Counts() = %+v, want writes and flushes", c)
	}
}

func TestSetFaultsReleasesBlockedIO(t *testing.T) {
	b := volumetest.Block(t, faultfs.BlockConfig{})
	f := create(t, filepath.Join(b.Path(), "log"), 0)
	defer f.Close()
	if err := b.SetFaults(volumetest.Faults(t, "hang after 0s")...); err != nil {
		t.Fatal(err)
	}
	var freed atomic.Bool
	done := make(chan error)
	go func() {
		err := appendSync(f, 4096)
		if !freed.Load() {
			err = errors.Join(err, errors.New("the volume did not hang"))
		}
		done <- err
	}()
	eventually(t, func() error { return checkInFlight(b.Device()) })
	freed.Store(true)
	if err := b.SetFaults(); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-done:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(faultfs.HangTimeout / 2):
		t.Errorf("write still blocked after SetFaults; it returned %v", <-done)
	}
}

// checkInFlight returns an error unless the device has a request in flight.
func checkInFlight(device string) error {
	var reads, writes int
	data, err := os.ReadFile(filepath.Join("/sys/block", device, "inflight"))
	if err != nil {
		return err
	}
	if _, err := fmt.Sscan(string(data), &reads, &writes); err != nil {
		return err
	}
	if reads+writes == 0 {
		return errors.New("no request in flight")
	}
	return nil
}

func TestBlockErrors(t *testing.T) {
	for _, fs := range fileSystems {
		t.Run(fs, func(t *testing.T) {
			b := volumetest.Block(t, faultfs.BlockConfig{FS: fs})
			f := create(t, filepath.Join(b.Path(), "log"), 0)
			defer f.Close()
			if err := appendSync(f, 4096); err != nil {
				t.Fatal(err)
			}
			if err := b.SetFaults(volumetest.Faults(t, "error EIO on flush")...); err != nil {
				t.Fatal(err)
			}
			if err := appendSync(f, 4096); !errors.Is(err, syscall.EIO) {
				t.Errorf("fsync returned %v, want EIO", err)
			}
			if c := counts(t, b); c.Errors == 0 {
				t.Errorf("Counts() = %+v, want errors", c)
			}
		})
	}
}

// The loop device must not cache: a second cache would hide reads.
func TestLoopDeviceUsesDirectIO(t *testing.T) {
	b := volumetest.Block(t, faultfs.BlockConfig{})
	dio, err := os.ReadFile(filepath.Join("/sys/block", b.Device(), "loop/dio"))
	if err != nil || string(dio) != "1\n" {
		t.Errorf("loop/dio of %s = %q, %v; want 1", b.Device(), dio, err)
	}
}

func TestPowerCut(t *testing.T) {
	for _, tc := range []struct {
		fs       string
		faults   []string
		survived bool
	}{
		{"ext4", nil, true},
		{"xfs", nil, true},
		{"ext4", []string{"drop-flushes"}, false},
	} {
		t.Run(fmt.Sprint(tc.fs, tc.faults), func(t *testing.T) {
			b := volumetest.Block(t, faultfs.BlockConfig{FS: tc.fs, Faults: volumetest.Faults(t, tc.faults...)})
			path := filepath.Join(b.Path(), "log")
			f := create(t, path, 0)
			const records, bytes = 20, 3000
			for range records {
				if err := appendSync(f, bytes); err != nil {
					t.Fatal(err)
				}
			}
			unsynced := filepath.Join(b.Path(), "unsynced")
			if err := os.WriteFile(unsynced, make([]byte, bytes), 0o644); err != nil {
				t.Fatal(err)
			}
			f.Close()
			if err := b.PowerCut(t.Context()); err != nil {
				t.Fatal(err)
			}
			info, err := os.Stat(path)
			survived := err == nil && info.Size() == records*bytes
			if survived != tc.survived {
				t.Errorf("synced data survived = %v (%v), want %v", survived, err, tc.survived)
			}
			if info, err := os.Stat(unsynced); err == nil && info.Size() > 0 {
				t.Error("unsynced data survived the power loss")
			}
			after := create(t, filepath.Join(b.Path(), "after"), 0)
			defer after.Close()
			if err := appendSync(after, bytes); err != nil {
				t.Errorf("write after the power loss: %v", err)
			}
		})
	}
}

// Data that survives one power loss also survives the next.
func TestPowerCutTwice(t *testing.T) {
	b := volumetest.Block(t, faultfs.BlockConfig{})
	for i := range 2 {
		f := create(t, filepath.Join(b.Path(), fmt.Sprint("log", i)), 0)
		if err := errors.Join(appendSync(f, 100), f.Close(), b.PowerCut(t.Context())); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := filepath.Glob(filepath.Join(b.Path(), "log*")); len(got) != 2 {
		t.Errorf("files after two power losses = %v, %v; want 2", got, err)
	}
}

func TestStopAndContinue(t *testing.T) {
	b := volumetest.Block(t, faultfs.BlockConfig{})
	f := create(t, filepath.Join(b.Path(), "log"), 0)
	defer f.Close()
	if err := b.Stop(); err != nil {
		t.Fatal(err)
	}
	if _, err := b.Counts(); err == nil {
		t.Error("Counts() succeeded on a stopped volume")
	}
	var continued atomic.Bool
	done := make(chan error)
	go func() {
		err := appendSync(f, 4096)
		if !continued.Load() {
			err = errors.Join(err, errors.New("the volume did not hang"))
		}
		done <- err
	}()
	eventually(t, func() error { return checkInFlight(b.Device()) })
	continued.Store(true)
	if err := b.Continue(); err != nil {
		t.Fatal(err)
	}
	if err := <-done; err != nil {
		t.Error(err)
	}
	if err := b.Continue(); err != nil {
		t.Errorf("second Continue() = %v", err)
	}
}

func TestNewBlockErrors(t *testing.T) {
	volumetest.Require(t, "loop", faultfs.CanBlock("ext4"))
	mounted := volumetest.Block(t, faultfs.BlockConfig{})
	for _, tc := range []struct {
		name   string
		config faultfs.BlockConfig
	}{
		{"no size", faultfs.BlockConfig{}},
		{"unknown file system", faultfs.BlockConfig{Size: 64 << 20, FS: "fat"}},
		{"no such directory", faultfs.BlockConfig{Size: 64 << 20, Dir: "/does/not/exist"}},
		{"mount point in use", faultfs.BlockConfig{Size: 64 << 20, Dir: mounted.Path()}},
		{"bad mount option", faultfs.BlockConfig{Size: 64 << 20, MountOptions: []string{"nonsense=1"}}},
		{"bad mkfs option", faultfs.BlockConfig{Size: 64 << 20, MkfsOptions: []string{"--nonsense"}}},
		{"too small for its file system", faultfs.BlockConfig{Size: 1 << 20, FS: "xfs"}},
		{"file volume fault", faultfs.BlockConfig{Size: 64 << 20, Faults: volumetest.Faults(t, "readonly")}},
		{"empty fault", faultfs.BlockConfig{Size: 64 << 20, Faults: make([]faultfs.Fault, 1)}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b, err := faultfs.NewBlock(t.Context(), tc.config)
			if err == nil {
				t.Fatal("NewBlock succeeded, want error; Close:", b.Close())
			}
		})
	}
	t.Run("canceled", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if b, err := faultfs.NewBlock(ctx, faultfs.BlockConfig{Size: 64 << 20}); err == nil {
			t.Fatal("NewBlock succeeded, want error; Close:", b.Close())
		}
	})
}

// Only root may access the backing file. A user with write access could plant root-owned files in
// the file system.
func TestBackingFileIsRootOnly(t *testing.T) {
	v := volumetest.Block(t, faultfs.BlockConfig{Size: 64 << 20})
	disk, err := os.ReadFile(filepath.Join("/sys/block", v.Device(), "loop/backing_file"))
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.Open(filepath.Dir(strings.TrimSpace(string(disk))))
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	open := func(user uint32) error { // by descriptor, because the parent directories are root-only too
		cmd := exec.Command("dd", "if=/dev/null", "of=/proc/self/fd/3/"+filepath.Base(strings.TrimSpace(string(disk))), "conv=notrunc,nocreat")
		cmd.ExtraFiles = []*os.File{dir}
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: user, Gid: user}}
		return cmd.Run()
	}
	if err := open(0); err != nil {
		t.Fatalf("open as root: %v", err)
	}
	if open(65534) == nil {
		t.Error("another user can write to the disk")
	}
}
