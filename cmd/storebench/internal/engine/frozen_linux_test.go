package engine_test

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"storebench/cmd/storebench/internal/programtest"
	"storebench/internal/linux"
	"storebench/internal/slowvolume"
	"storebench/internal/slowvolume/slowtest"
)

// freeze stops all writes to the file system of a directory until thaw, or the end of the test.
func freeze(t *testing.T, dir string) (thaw func()) {
	const fifreeze, fithaw = 0xc0045877, 0xc0045878 // include/uapi/linux/fs.h
	f, err := os.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	thaw = func() { _ = unix.IoctlSetInt(int(f.Fd()), fithaw, 0) } // it may be thawed already
	t.Cleanup(func() { thaw(); _ = f.Close() })
	if err := unix.IoctlSetInt(int(f.Fd()), fifreeze, 0); err != nil {
		t.Fatal(err)
	}
	return thaw
}

// TestFrozen: a file system that stays frozen is named, and one that is thawed after seconds gets no pass.
func TestFrozen(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat("/proc/self/wchan"); err != nil {
		t.Skip("this kernel does not tell where a thread waits")
	}
	dir := slowtest.Block(t, slowvolume.BlockConfig{Size: 512 << 20, Dir: t.TempDir()}).Path()
	check := func(budget string) (programtest.Outcome, string) {
		o := programtest.Run(t, "check", dir, "--profile", "quick", "--probe", "fsync", "--skip", "fsync-sequential", "--duration", budget)
		return o, strings.Join(strings.Fields(o.Stdout), " ")
	}
	thaw := freeze(t, dir)
	o, said := check("3s")
	thaw()
	programtest.RequireCode(t, o, 3)
	if !strings.Contains(said, "because blocked above the device") || !strings.Contains(said, "frozen file system") || strings.Contains(said, "0 B available") {
		t.Errorf("it stays frozen:\n%s", o.Stdout)
	}

	waits := func() bool {
		all, _ := linux.Running.Processes()
		return slices.ContainsFunc(all, linux.Running.Frozen)
	}
	programtest.WaitFor(t, "the end of the worker that was left behind", late, func() bool { return !waits() })
	thaw = freeze(t, dir)
	go func() {
		for t.Context().Err() == nil && !waits() {
			time.Sleep(20 * time.Millisecond)
		}
		time.AfterFunc(2*time.Second, thaw)
	}()
	if o, said = check("20s"); o.Code == 0 || !strings.Contains(said, "s to create the first file on the volume") {
		t.Errorf("it is thawed: exit code %d\n%s", o.Code, o.Stdout)
	}
}
