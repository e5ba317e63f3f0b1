//go:build e2e && linux

package faultfs_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"storebench/internal/faultfs"
	"storebench/internal/testutil/volumetest"
)

// gone looks for what is left of a block volume that was made in dir.
func gone(dir string, server int) error {
	err := volumetest.Leftovers(dir)
	if cmdline, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", server)); strings.Contains(string(cmdline), "faultfs") {
		err = errors.Join(err, fmt.Errorf("server %d runs", server))
	}
	return err
}

func TestCloseLeavesNothing(t *testing.T) {
	for _, tc := range []struct {
		name   string
		faults []string
		before func(*testing.T, *faultfs.Block)
	}{
		{"healthy", nil, func(*testing.T, *faultfs.Block) {}},
		{"hanging", []string{"hang after 0s"}, nil},
		{"stopped", nil, func(t *testing.T, b *faultfs.Block) {
			if err := b.Stop(); err != nil {
				t.Fatal(err)
			}
		}},
		{"failing", []string{"error EIO on write", "error EIO on read", "error EIO on flush"}, nil},
		{"server killed", nil, killServer},
		{"server killed while stopped", nil, func(t *testing.T, b *faultfs.Block) {
			if err := b.Stop(); err != nil {
				t.Fatal(err)
			}
			killServer(t, b)
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Setenv("TMPDIR", t.TempDir())
			b := volumetest.Block(t, faultfs.BlockConfig{})
			f := create(t, filepath.Join(b.Path(), "log"), 0)
			if err := b.SetFaults(volumetest.Faults(t, tc.faults...)...); err != nil {
				t.Fatal(err)
			}
			if tc.before != nil {
				tc.before(t, b)
			}
			writeInBackground(t, f)
			if err := b.Close(); err != nil {
				t.Errorf("close: %v", err)
			}
			if err := b.Close(); err != nil {
				t.Errorf("close again: %v", err)
			}
			if err := gone(os.Getenv("TMPDIR"), b.ServerPID()); err != nil {
				t.Error(err)
			}
			if err := empty(os.Getenv("TMPDIR")); err != nil {
				t.Error(err)
			}
			if err := b.SetFaults(); err == nil {
				t.Error("a closed volume takes faults")
			}
		})
	}
}

// writeInBackground writes, syncs and closes the file, while the volume goes
// down.
func writeInBackground(t *testing.T, f *os.File) {
	t.Helper()
	began, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		close(began)
		_ = appendSync(f, 1<<20) // it may fail
		_ = f.Close()
	}()
	<-began
	t.Cleanup(func() { <-done })
}

// killServer kills a server. What is done on its volume fails then, and does
// not hang.
func killServer(t *testing.T, b *faultfs.Block) {
	t.Helper()
	f, err := os.OpenFile(filepath.Join(b.Path(), "log"), os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := syscall.Kill(b.ServerPID(), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	if err := appendSync(f, 4096); err == nil {
		t.Error("fsync without a server succeeds")
	}
}

// An application that does not let go makes Close say so, and the volume goes
// when the application does.
func TestCloseOfUsedVolume(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	volumetest.Require(t, "loop", faultfs.CanBlock("ext4"))
	b, err := faultfs.NewBlock(t.Context(), faultfs.BlockConfig{Size: 64 << 20})
	if err != nil {
		t.Fatal(err)
	}
	f := create(t, filepath.Join(b.Path(), "open"), 0)
	if err := b.Close(); err == nil {
		t.Error("close of a used volume says nothing")
	}
	f.Close()
	backing := filepath.Join("/sys/block", b.Device(), "loop/backing_file")
	eventually(t, func() error {
		err := gone(os.Getenv("TMPDIR"), b.ServerPID())
		if of, _ := os.ReadFile(backing); strings.TrimSpace(string(of)) == "/disk" { // its FUSE mount is detached
			err = errors.Join(err, fmt.Errorf("%s is in use", b.Device()))
		}
		return err
	})
}

// beVictim makes a volume in a program that will be killed. The first line
// that it prints is the server's process id.
func beVictim(what string) string {
	fail := func(err error) string { return "error: " + err.Error() }
	faults, err := faultfs.ParseFaults("flush 1ms")
	if err != nil {
		return fail(err)
	}
	b, err := faultfs.NewBlock(context.Background(), faultfs.BlockConfig{Size: 64 << 20, Faults: faults})
	if err != nil {
		return fail(err)
	}
	if what == "stopped" {
		if err := b.Stop(); err != nil {
			return fail(err)
		}
	}
	return strconv.Itoa(b.ServerPID())
}

// startVictim starts a program that makes a volume in dir.
func startVictim(t *testing.T, what, dir string, env ...string) (*exec.Cmd, *bufio.Reader) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "/proc/self/exe")
	cmd.Env = append(append(os.Environ(), victimEnv+"="+what, "TMPDIR="+dir), env...)
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return cmd, bufio.NewReader(out)
}

func kill(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait() // it was killed
}

// A program that is killed cannot clean up, and leaves nothing all the same.
func TestKilledProgramLeavesNothing(t *testing.T) {
	volumetest.Require(t, "loop", faultfs.CanBlock("ext4"))
	for _, what := range []string{"running", "stopped"} {
		t.Run(what, func(t *testing.T) {
			dir := t.TempDir()
			cmd, out := startVictim(t, what, dir)
			line, _ := out.ReadString('\n')
			server, err := strconv.Atoi(strings.TrimSpace(line))
			if err != nil {
				t.Fatalf("victim says %q", line)
			}
			if gone(dir, server) == nil {
				t.Error("the victim has made no volume")
			}
			kill(t, cmd)
			eventually(t, func() error { return gone(dir, server) })
			eventually(t, func() error { return empty(dir) })
		})
	}
}

// slowMkfs is a mkfs that takes its time. It has the device open meanwhile, which else would go
// with the program that made it.
const slowMkfs = `#!/bin/sh
for device; do :; done
exec 3<"$device"
: >"$0.began"
sleep 1
exec "$REAL_MKFS" "$@"
`

// mkfs may outlive the program that started it, and use what the keeper is already taking down.
func TestKilledWhileMkfsRuns(t *testing.T) {
	volumetest.Require(t, "loop", faultfs.CanBlock("ext4"))
	mkfs, err := exec.LookPath("mkfs.ext4")
	if err != nil {
		t.Fatal(err)
	}
	dir, bin := t.TempDir(), t.TempDir()
	slow := filepath.Join(bin, "mkfs.ext4")
	if err := os.WriteFile(slow, []byte(slowMkfs), 0o755); err != nil {
		t.Fatal(err)
	}
	cmd, _ := startVictim(t, "running", dir, "REAL_MKFS="+mkfs, "PATH="+bin+":"+os.Getenv("PATH"))
	eventually(t, func() error { _, err := os.Stat(slow + ".began"); return err })
	kill(t, cmd)
	eventually(t, func() error { return gone(dir, 0) })
	eventually(t, func() error { return empty(dir) })
}

func empty(dir string) error {
	left, err := os.ReadDir(dir)
	if err == nil && len(left) > 0 {
		err = fmt.Errorf("left in the temporary directory: %v", left)
	}
	return err
}

func TestPlainVolumes(t *testing.T) {
	volumetest.Require(t, "fuse", faultfs.CanFile())
	for _, tc := range []struct {
		name string
		make func(context.Context) (*faultfs.Plain, error)
		want string // in the line of /proc/mounts
	}{
		{"tmpfs", func(ctx context.Context) (*faultfs.Plain, error) {
			return faultfs.NewTmpfs(ctx, "", 8<<20)
		}, "size=8192k"},
		{"overlay volatile", func(ctx context.Context) (*faultfs.Plain, error) {
			return faultfs.NewOverlayVolatile(ctx, "", t.TempDir())
		}, "volatile"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			p, err := tc.make(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			mounts, err := os.ReadFile("/proc/self/mounts")
			if err != nil {
				t.Error(err)
			}
			found := false
			for line := range strings.Lines(string(mounts)) {
				found = found || strings.Contains(line, " "+p.Path()+" ") && strings.Contains(line, tc.want)
			}
			if !found {
				t.Errorf("not mounted with %s", tc.want)
			}
			if err := os.WriteFile(filepath.Join(p.Path(), "f"), []byte("x"), 0o600); err != nil {
				t.Error(err)
			}
			if err := p.Close(); err != nil {
				t.Error(err)
			}
			if _, err := os.Stat(p.Path()); !errors.Is(err, os.ErrNotExist) {
				t.Errorf("the directory is left: %v", err)
			}
		})
	}
}

// A throttled process waits.
func TestCgroupThrottles(t *testing.T) {
	volumetest.Require(t, "cgroup", faultfs.CanThrottle())
	b := volumetest.Block(t, faultfs.BlockConfig{})
	c, err := faultfs.NewCgroup(b.Device(), faultfs.Throttle{WriteIOPS: 50})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	script := `echo $$ > "$1/cgroup.procs" && exec dd if=/dev/zero of="$2/data" bs=4k count=40 oflag=direct status=none`
	run := func(cgroup string) time.Duration {
		began := time.Now()
		if out, err := exec.CommandContext(t.Context(), "sh", "-c", script, "sh", cgroup, b.Path()).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return time.Since(began)
	}
	// 40 writes at 50 a second, less what the kernel lets through at once.
	if took := run(c.Dir()); took < 500*time.Millisecond {
		t.Errorf("the throttled writes took %v", took)
	}
	sleeper := exec.CommandContext(t.Context(), "sleep", "60")
	if err := sleeper.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = sleeper.Process.Kill(); _ = sleeper.Wait() }()
	if err := c.Add(sleeper.Process.Pid); err != nil {
		t.Error(err)
	}
	if err := c.Close(); err != nil {
		t.Errorf("close with a process inside: %v", err)
	}
	if _, err := os.Stat(c.Dir()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("cgroup is left: %v", err)
	}
}

// TestCPUQuota: a program in the cgroup gets no more of the CPUs than it may.
func TestCPUQuota(t *testing.T) {
	const quota = 0.1
	c, err := faultfs.NewCPUQuota(quota)
	volumetest.Require(t, "cgroup", err)
	defer c.Close()
	const script = `echo $$ > "$0/cgroup.procs" && exec timeout 1 sh -c 'while :; do :; done'`
	cmd := exec.CommandContext(t.Context(), "sh", "-c", script, c.Dir())
	began := time.Now()
	_ = cmd.Run() // timeout ends it
	took, used := time.Since(began), cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime()
	// Without a quota it would be all of a CPU; a busy machine may give it less than that.
	if used == 0 || used.Seconds() > 2*quota*took.Seconds() {
		t.Errorf("%v of a CPU in %v, with a quota of %v", used, took, quota)
	}
	if err := c.Close(); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(c.Dir()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("cgroup is left: %v", err)
	}
}

// TestKeeperKilled: the keeper is killed with the program, and then the server as well, as at the
// end of a container. The server takes the volume down, or whoever looks for it next.
func TestKeeperKilled(t *testing.T) {
	volumetest.Require(t, "loop", faultfs.CanBlock("ext4"))
	for _, all := range []bool{false, true} {
		t.Run(fmt.Sprintf("server too: %v", all), func(t *testing.T) {
			dir := t.TempDir()
			cmd, out := startVictim(t, "running", dir)
			line, _ := out.ReadString('\n')
			server, err := strconv.Atoi(strings.TrimSpace(line))
			if err != nil {
				t.Fatalf("victim says %q", line)
			}
			victims := []int{keeperOf(t, dir), cmd.Process.Pid}
			if all {
				victims = append(victims, server)
			}
			for _, signal := range []syscall.Signal{syscall.SIGSTOP, syscall.SIGKILL} { // so that none sees the end of another
				for _, pid := range victims {
					if err := syscall.Kill(pid, signal); err != nil {
						t.Fatal(err)
					}
				}
			}
			_ = cmd.Wait() // it was killed
			if all {
				unused := filepath.Join(dir, fmt.Sprintf("faultfs-disk-%d-unused", victims[0]))
				if err := os.Mkdir(unused, 0o700); err != nil {
					t.Fatal(err)
				}
				t.Setenv("TMPDIR", dir)
				eventually(t, func() error { // their files may still be open
					were, err := faultfs.TakeDownKilled()
					if err == nil && (len(were) != 1 || !strings.HasPrefix(were[0], dir)) {
						err = fmt.Errorf("taken down: %v", were)
					}
					return err
				})
				if _, err := os.Stat(unused); !errors.Is(err, os.ErrNotExist) {
					t.Errorf("a directory that was never used is left: %v", err)
				}
			}
			eventually(t, func() error { return gone(dir, server) })
		})
	}
}

// keeperOf finds the process that keeps the volume in dir.
func keeperOf(t *testing.T, dir string) int {
	t.Helper()
	mounts, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(mounts)) {
		var keeper int
		if _, err := fmt.Sscanf(line, "faultfs-%d ", &keeper); err == nil && strings.Contains(line, " "+dir+"/") {
			return keeper
		}
	}
	t.Fatalf("no volume in %s", dir)
	return 0
}
