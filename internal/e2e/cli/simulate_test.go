//go:build e2e && linux

package cli

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"storebench/internal/faultfs"
	"storebench/internal/testutil/clitest"
	"storebench/internal/testutil/volumetest"
)

// TestSimulate mounts a volume, changes its faults through stdin, and unmounts it with SIGINT.
func TestSimulate(t *testing.T) {
	t.Parallel()
	volumetest.Require(t, "loop", faultfs.CanBlock("ext4"))
	temp := t.TempDir()
	dir := filepath.Join(temp, "slow")
	if err := os.MkdirAll(filepath.Join(dir, "lost+found"), 0o700); err != nil {
		t.Fatal(err)
	}
	cmd := clitest.Command(t, "storebench", "simulate", dir, "--model", "gp2", "--volume-size", "16GiB", "--fault", "flush 1ms", "--interval", "1h")
	cmd.Env = append(cmd.Env, "TMPDIR="+temp)
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stderr, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(stderr)
	expect := func(want string) {
		t.Helper()
		for lines.Scan() {
			if strings.Contains(lines.Text(), want) {
				return
			}
		}
		t.Fatalf("exited without printing %q", want)
	}
	send := func(line string) {
		t.Helper()
		if _, err := fmt.Fprintln(stdin, line); err != nil {
			t.Fatal(err)
		}
	}
	expect("AWS EBS gp2, 16GiB provisioned: ")
	expect("is mounted on " + dir + " (iops 3000 per 256KiB after 3000; iops 100 per 256KiB after 5400000; " +
		"bandwidth 128MiB/s after 128MiB; bandwidth 25MiB/s after 1350000MiB; flush 1ms)")
	send("flush 20ms")
	expect("applied: flush 20ms")
	for _, invalid := range []string{"flsuh 1ms", "flush 1ms; readonly"} {
		send(invalid)
		expect("faults unchanged: ")
	}
	began := time.Now()
	if err := writeSync(filepath.Join(dir, "file")); err != nil {
		t.Error(err)
	}
	if took := time.Since(began); took < 20*time.Millisecond {
		t.Errorf("a write with fsync took %v, want at least 20ms", took)
	}
	send("")
	expect("applied: no faults")

	file, err := os.Open(filepath.Join(dir, "file"))
	if err != nil {
		t.Fatal(err)
	}
	send("powercut")
	expect("powercut refused: " + dir + " is in use")
	if err := errors.Join(file.Close(), os.WriteFile(filepath.Join(dir, "unsynced"), []byte("a message"), 0o600)); err != nil {
		t.Fatal(err)
	}
	send("powercut")
	expect("power loss simulated")
	if info, err := os.Stat(dir); err != nil || info.Mode() != os.ModeDir|os.ModeSticky|0o777 {
		t.Errorf("not every user can write to the volume: %v, %v", info, err)
	}
	if _, err := os.Stat(filepath.Join(dir, "file")); err != nil {
		t.Errorf("the synced file was lost: %v", err)
	}
	if _, err := os.Stat(filepath.Join(dir, "unsynced")); err == nil {
		t.Error("the unsynced file survived the power loss")
	}

	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	for lines.Scan() {
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("after Ctrl-C: %v", err)
	}
	if err := errors.Join(volumetest.Leftovers(temp), processesOf(temp)); err != nil {
		t.Errorf("left behind: %v", err)
	}
	if left, err := filepath.Glob(filepath.Join(temp, "*")); err != nil || len(left) != 1 {
		t.Errorf("left in the temporary directory: %v, %v", left, err)
	}
	clitest.RequireEmpty(t, dir)
}

// attackingMkfs is a mkfs that first runs the attack in $SWAP.
const attackingMkfs = `#!/bin/sh
sh -c "$SWAP" && exec "$MKFS" "$@"
`

// TestSimulateSymlinkAttack: a user who controls the path of the mount point cannot redirect the
// mount, make it stay, or have another one unmounted.
func TestSimulateSymlinkAttack(t *testing.T) {
	t.Parallel()
	volumetest.Require(t, "loop", faultfs.CanBlock("ext4"))
	mkfs, err := exec.LookPath("mkfs.ext4")
	if err != nil {
		t.Fatal(err)
	}
	const swapMountPoint, swapParent = "mv u/slow u/s && ln -s $PWD/victim/slow u/slow", "mv u w && ln -s victim u"
	for _, tc := range []struct{ name, before, duringMkfs, mounted string }{
		{"mount point is a symlink", swapMountPoint, "", ""},
		{"parent is a symlink", swapParent, "", ""},
		{"mount point swapped during mkfs", "", swapMountPoint, ""},
		{"parent swapped during mkfs", "", swapParent, ""},
		{"parent swapped after the mount", "", "", swapParent + " && mount -t tmpfs victim victim/slow"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			temp := t.TempDir()
			do := func(script string) {
				t.Helper()
				cmd := exec.Command("sh", "-c", script)
				cmd.Dir = temp
				if out, err := cmd.CombinedOutput(); err != nil {
					t.Errorf("%s: %v: %s", script, err, out)
				}
			}
			do("mkdir -p u/slow u/tmp victim/slow victim/tmp bin && chown 4242 . u u/slow")
			t.Cleanup(func() { do("while umount victim/slow; do :; done 2>/dev/null") })
			if err := os.WriteFile(filepath.Join(temp, "bin/mkfs.ext4"), []byte(attackingMkfs), 0o755); err != nil {
				t.Fatal(err)
			}
			do(tc.before)
			cmd := clitest.Command(t, "storebench", "simulate", filepath.Join(temp, "u/slow"), "--size", "64MiB")
			cmd.Env = append(cmd.Env, "TMPDIR="+filepath.Join(temp, "u/tmp"), "PATH="+filepath.Join(temp, "bin")+":"+os.Getenv("PATH"),
				"MKFS="+mkfs, "SWAP=cd "+temp+"; "+cmp.Or(tc.duringMkfs, ":"))
			stderr, err := cmd.StderrPipe()
			if err != nil {
				t.Fatal(err)
			}
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			first, _ := bufio.NewReader(stderr).ReadString('\n')
			if mounted := strings.Contains(first, "is mounted on"); mounted != (tc.before == "") {
				t.Errorf("unexpected first line %q", first)
			}
			if err := volumetest.Leftovers(filepath.Join(temp, "victim")); err != nil {
				t.Errorf("mounted in the victim's directory: %v", err)
			}
			do(tc.mounted)
			_ = cmd.Process.Signal(os.Interrupt) // it may have exited
			_ = cmd.Wait()
			if tc.mounted != "" {
				do("umount victim/slow") // the victim's mount must still exist
			}
			if err := volumetest.Leftovers(temp); err != nil {
				t.Errorf("left behind: %v", err)
			}
		})
	}
}

// writeSync creates a small file and fsyncs it.
func writeSync(path string) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = f.WriteString("a message")
	return errors.Join(err, f.Sync(), f.Close())
}

// processesOf returns an error for each process whose TMPDIR is temp.
func processesOf(temp string) error {
	found, err := filepath.Glob("/proc/[0-9]*/environ")
	errs := []error{err}
	for _, path := range found {
		if variables, _ := os.ReadFile(path); bytes.Contains(variables, []byte("TMPDIR="+temp+"\x00")) {
			errs = append(errs, fmt.Errorf("process %s", filepath.Base(filepath.Dir(path))))
		}
	}
	return errors.Join(errs...)
}
