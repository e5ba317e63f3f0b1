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

// create makes a file on a volume; the test closes it.
func create(t testing.TB, path string, flags int) *os.File {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|flags, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// appendSync appends to a file and makes it durable.
func appendSync(f *os.File, bytes int) error {
	if _, err := f.Write(make([]byte, bytes)); err != nil {
		return err
	}
	return f.Sync()
}

// aligned returns memory that direct I/O accepts: whole pages.
func aligned(t testing.TB, bytes int) []byte {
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

// Each kind of request reaches the fault injector, whose arithmetic TestInject covers.
func TestBlockDelays(t *testing.T) {
	b := volumetest.Block(t, faultfs.BlockConfig{})
	f := create(t, filepath.Join(b.Path(), "direct"), unix.O_DIRECT)
	defer f.Close()
	buffer := aligned(t, 64<<10)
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
			t.Errorf("%s: took %v, error %v", tc.fault, time.Since(began), err)
		}
	}
	if c := counts(t, b); c.Flushes == 0 || c.Writes == 0 {
		t.Errorf("counted %+v", c)
	}
}

func TestSetFaultsFreesWhatHangs(t *testing.T) {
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
	eventually(t, func() error { return inFlight(b.Device()) })
	freed.Store(true)
	if err := b.SetFaults(); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-done:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(faultfs.HangLimit / 2):
		t.Errorf("the write still hung; it ended with %v", <-done)
	}
}

// inFlight says that no request waits for the device.
func inFlight(device string) error {
	var reads, writes int
	data, err := os.ReadFile(filepath.Join("/sys/block", device, "inflight"))
	if err != nil {
		return err
	}
	if _, err := fmt.Sscan(string(data), &reads, &writes); err != nil {
		return err
	}
	if reads+writes == 0 {
		return errors.New("nothing waits for the device")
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
				t.Errorf("no error counted: %+v", c)
			}
		})
	}
}

// The loop device must not cache: a second cache would hide reads.
func TestLoopDeviceUsesDirectIO(t *testing.T) {
	b := volumetest.Block(t, faultfs.BlockConfig{})
	dio, err := os.ReadFile(filepath.Join("/sys/block", b.Device(), "loop/dio"))
	if err != nil || string(dio) != "1\n" {
		t.Errorf("direct I/O of %s: %q, %v", b.Device(), dio, err)
	}
}

func TestPowerCut(t *testing.T) {
	for _, tc := range []struct {
		fs     string
		faults []string
		kept   bool
	}{
		{"ext4", nil, true},
		{"xfs", nil, true},
		{"ext4", []string{"lie"}, false},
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
			kept := err == nil && info.Size() == records*bytes
			if kept != tc.kept {
				t.Errorf("kept: %v (%v), want %v", kept, err, tc.kept)
			}
			if info, err := os.Stat(unsynced); err == nil && info.Size() > 0 {
				t.Error("what was never synced is there: the power was not cut")
			}
			after := create(t, filepath.Join(b.Path(), "after"), 0)
			defer after.Close()
			if err := appendSync(after, bytes); err != nil {
				t.Errorf("the volume does not work after the power cut: %v", err)
			}
		})
	}
}

// What was durable before one power cut outlives the next one too.
func TestPowerCutTwice(t *testing.T) {
	b := volumetest.Block(t, faultfs.BlockConfig{})
	for i := range 2 {
		f := create(t, filepath.Join(b.Path(), fmt.Sprint("log", i)), 0)
		if err := errors.Join(appendSync(f, 100), f.Close(), b.PowerCut(t.Context())); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := filepath.Glob(filepath.Join(b.Path(), "log*")); len(got) != 2 {
		t.Errorf("left are %v, %v", got, err)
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
		t.Error("a stopped volume counts")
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
	eventually(t, func() error { return inFlight(b.Device()) })
	continued.Store(true)
	if err := b.Continue(); err != nil {
		t.Fatal(err)
	}
	if err := <-done; err != nil {
		t.Error(err)
	}
	if err := b.Continue(); err != nil {
		t.Errorf("continue a second time: %v", err)
	}
}

func TestNewBlockRefuses(t *testing.T) {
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
		{"fault of a file volume", faultfs.BlockConfig{Size: 64 << 20, Faults: volumetest.Faults(t, "readonly")}},
		{"empty fault", faultfs.BlockConfig{Size: 64 << 20, Faults: make([]faultfs.Fault, 1)}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b, err := faultfs.NewBlock(t.Context(), tc.config)
			if err == nil {
				t.Fatal("accepted", b.Close())
			}
		})
	}
	t.Run("cancelled", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if b, err := faultfs.NewBlock(ctx, faultfs.BlockConfig{Size: 64 << 20}); err == nil {
			t.Fatal("accepted", b.Close())
		}
	})
}

// TestDiskIsForRoot: the file below a mounted volume is not for other users. Who could write to
// it would put files of root into the file system.
func TestDiskIsForRoot(t *testing.T) {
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
	open := func(user uint32) error { // through the open directory, as those above are for root, too
		cmd := exec.Command("dd", "if=/dev/null", "of=/proc/self/fd/3/"+filepath.Base(strings.TrimSpace(string(disk))), "conv=notrunc,nocreat")
		cmd.ExtraFiles = []*os.File{dir}
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: user, Gid: user}}
		return cmd.Run()
	}
	if err := open(0); err != nil {
		t.Fatalf("root cannot open it either: %v", err)
	}
	if open(65534) == nil {
		t.Error("another user can write to the disk")
	}
}
