package volumetest

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"storebench/internal/faultfs"
)

const runPrefix = "volumetest-" // of the directory of a run

// Run runs a package's tests (m.Run) in their own temporary directory and returns the
// exit code. It is 1 if they leave a mount, a loop device, a cgroup or a process behind.
func Run(tests func() int) int {
	if err := removeAbandoned(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	dir, err := newDir()
	if err == nil {
		err = os.Setenv("TMPDIR", dir)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	code := tests()
	if err := errors.Join(Leftovers(dir), leftoverCgroups(), leftoverChildren(), os.RemoveAll(dir)); err != nil {
		fmt.Fprintln(os.Stderr, "the tests left something behind:", err)
		return 1
	}
	return code
}

// newDir creates and locks a run's directory. It repeats both if another run removes the
// directory in between.
func newDir() (dir string, err error) {
	for range 10 {
		dir, err = os.MkdirTemp("", runPrefix)
		if err != nil {
			return "", err
		}
		err = claim(dir)
		if err == nil {
			return dir, nil
		}
	}
	return "", err
}

// Leftovers returns an error for each mount and loop device below dir.
func Leftovers(dir string) error {
	var errs []error
	mounts, err := os.ReadFile("/proc/self/mounts")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		errs = append(errs, err)
	}
	for line := range strings.Lines(string(mounts)) {
		if strings.Contains(line, " "+dir+"/") {
			errs = append(errs, fmt.Errorf("mount %s", strings.TrimSpace(line)))
		}
	}
	loops, err := filepath.Glob("/sys/block/loop*/loop/backing_file")
	errs = append(errs, err)
	for _, path := range loops {
		if name, err := os.ReadFile(path); err == nil && strings.HasPrefix(string(name), dir+"/") {
			errs = append(errs, fmt.Errorf("%s holds %s", path, name))
		}
	}
	return errors.Join(errs...)
}

// leftoverCgroups returns an error for each cgroup that this process created.
func leftoverCgroups() error {
	var errs []error
	for _, root := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/*"} { // version 2, version 1
		left, err := filepath.Glob(filepath.Join(root, faultfs.CgroupPrefix()+"*"))
		errs = append(errs, err)
		for _, dir := range left {
			errs = append(errs, fmt.Errorf("cgroup %s", dir))
		}
	}
	return errors.Join(errs...)
}

// leftoverChildren returns an error if this process still has children after 3 s.
func leftoverChildren() error {
	for wait := 0; ; wait++ {
		tasks, err := filepath.Glob("/proc/self/task/*/children")
		errs := []error{err}
		for _, path := range tasks {
			if pids, _ := os.ReadFile(path); len(pids) > 0 {
				errs = append(errs, fmt.Errorf("processes %s", pids))
			}
		}
		if err := errors.Join(errs...); err == nil || wait == 30 {
			return err
		}
		<-time.After(100 * time.Millisecond) // a killed child may not have been reaped yet
	}
}
