//go:build e2e && linux

package engine_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"storebench/internal/engine"
	"storebench/internal/testutil/clitest"
)

// everyProbe returns the flags of a check and of a benchmark that together run each probe briefly. Both run a
// cluster, because only that writes to the memory directory. The benchmark takes the catch-up, of which a
// check has several rounds.
func everyProbe(t *testing.T) map[string][]string {
	t.Helper()
	steps := slices.DeleteFunc(engine.StepNames(), func(name string) bool { return name == "catchup" })
	others, _ := engine.BenchProbes()
	others = slices.DeleteFunc(others, func(name string) bool { return slices.Contains(steps, name) })
	profile := writeProfile(t, fmt.Sprintf("steps: [%s], duration: 6s", strings.Join(steps, ", ")))
	return map[string][]string{
		"check": {"--profile", profile, "--stored", "4MiB", "--precondition"},
		"bench": {
			"--profile", profile, "--stored", "2MiB", "--probe", strings.Join(others, ","),
			"--concurrency", "2", "--rounds", "1", "--duration", "30s",
		},
	}
}

// mutatingCalls are the system calls that create, write, rename or remove a file by name.
const mutatingCalls = "openat,open,creat,mkdir,mkdirat,mknod,mknodat,unlink,unlinkat,rmdir,rename,renameat,renameat2,link,linkat,symlink,symlinkat,truncate,chmod,fchmodat,chown,lchown,fchownat,utimensat"

var (
	readOnlyOpen = regexp.MustCompile(`open(at)?\(.*O_RDONLY`)
	quotedString = regexp.MustCompile(`"([^"]*)"`)
)

// requireNoPaths fails the test if a call changed something below one of dirs through an absolute
// path. Whoever can rename a directory on such a path controls where it leads.
func requireNoPaths(t *testing.T, lines []string, dirs ...string) {
	t.Helper()
	for _, line := range lines {
		if readOnlyOpen.MatchString(line) || strings.Contains(line, "resumed>") {
			continue
		}
		for _, m := range quotedString.FindAllStringSubmatch(line, -1) {
			if slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(m[1], dir) }) {
				t.Fatalf("a call used an absolute path: %s", line)
			}
		}
	}
}

// TestScratchAccess runs three sets of subtests as one parallel group, so that those that wait overlap
// with those that compute. They must not run alongside the hang tests, whose verdicts need an idle CPU.
func TestScratchAccess(t *testing.T) {
	testProbesUseNoPaths(t)
	testCommandsUseNoPaths(t)
	testScratchDirectorySwapped(t)
}

// Every probe and cluster node writes relative to an open scratch directory.
func testProbesUseNoPaths(t *testing.T) {
	for command, flags := range everyProbe(t) {
		t.Run("probes of "+command, func(t *testing.T) {
			t.Parallel()
			dir, memory := clitest.NewVolume(t), clitest.NewVolume(t)
			file := filepath.Join(t.TempDir(), "run.json")
			args := append([]string{command, dir, "--memory-dir", memory, "-o", file}, flags...)
			lines := trace(t, mutatingCalls, args...)
			run := clitest.ReadResult(t, file)
			for _, s := range run.Steps {
				if len(run.Rounds.OfStep(s.Name)) == 0 {
					t.Errorf("%s did not run; incidents %+v", s.Name, run.Incidents)
				}
			}
			for _, d := range []string{dir, memory} {
				if countMatches(lines, `openat\(AT_FDCWD<`+regexp.QuoteMeta(d)+`/storebench-[^>]*>, .*O_CREAT`) == 0 {
					t.Errorf("nothing was written to %s", d)
				}
			}
			requireNoPaths(t, lines, dir, memory)
		})
	}
}

// The other commands that write to a volume also use only paths relative to an open directory.
func testCommandsUseNoPaths(t *testing.T) {
	for name, command := range map[string]string{
		"bench": `"$0" bench "$1" --probe fsync --concurrency 1,2 --rounds 1`,
		"plan":  `"$0" plan "$1" --profile "$2"`,
		"clean": `"$0" clean "$1"`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := clitest.NewVolume(t)
			if name == "clean" {
				abandonScratch(t, dir)
			}
			profile := writeProfile(t, "steps: [fsync, write-iops], duration: 4s"+anyFsync)
			lines := traceCommand(t, mutatingCalls, "sh", "-c", command, clitest.Path, dir, profile)
			if countMatches(lines, `unlinkat\(\d+<`+regexp.QuoteMeta(dir)+`[^>]*>, "storebench-`) == 0 {
				t.Errorf("no scratch directory was removed:\n%s", strings.Join(lines[max(0, len(lines)-20):], "\n"))
			}
			requireNoPaths(t, lines, dir)
		})
	}
}

// swap renames a scratch directory and puts a copy in its place whose files, and their temporary
// names, are links to victim. The owner of the parent directory can do this at any time.
func swap(scratch, victim string) error {
	moved := filepath.Join(filepath.Dir(scratch), "moved")
	if err := os.Rename(scratch, moved); err != nil {
		return err
	}
	return filepath.WalkDir(moved, func(path string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil // the run removed it meanwhile
		}
		if err != nil {
			return err
		}
		at := scratch + strings.TrimPrefix(path, moved)
		switch {
		case entry.IsDir():
			return os.MkdirAll(at, 0o777)
		case filepath.Dir(path) == moved: // the marker
			data, err := os.ReadFile(path)
			return errors.Join(err, os.WriteFile(at, data, 0o600))
		}
		for _, name := range []string{at, at + ".tmp", strings.TrimSuffix(at, ".tmp")} {
			if err := os.Symlink(victim, name); err != nil && !errors.Is(err, fs.ErrExist) {
				return err
			}
		}
		return nil
	})
}

// After a swap the run keeps writing to the directory that it created, and removes that one.
func testScratchDirectorySwapped(t *testing.T) {
	for probe, flags := range map[string][]string{
		"vote-write":       {"--concurrency", "8", "--duration", "4s"},
		"write-full-state": {"--concurrency", "2", "--duration", "4s"},
		"cluster":          {"--profile", writeProfile(t, raftGroup), "--stored", "4MiB", "--duration", "9s"},
	} {
		t.Run("swapped during "+probe, func(t *testing.T) {
			t.Parallel()
			dir, victim := clitest.NewVolume(t), filepath.Join(t.TempDir(), "victim")
			must(t, os.WriteFile(victim, []byte("original"), 0o600))
			run := start(t, "bench", dir, append(flags, "--probe", probe, "--rounds", "2")...)
			waitForFile(t, dir, "storebench-*", "round-*", "*")
			must(t, swap(waitForFile(t, dir, "storebench-*"), victim))
			run.wait()
			if got, err := os.ReadFile(victim); err != nil || string(got) != "original" {
				t.Errorf("the victim changed: %d bytes, %v", len(got), err)
			}
			if _, err := os.Stat(filepath.Join(dir, "moved")); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("the renamed scratch directory was left behind: %v", err)
			}
		})
	}
}
