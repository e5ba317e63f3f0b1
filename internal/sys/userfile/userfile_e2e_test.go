//go:build e2e && linux

package userfile_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"storebench/internal/sys/userfile"
)

// TestMain also lets the test binary save a file as another user.
func TestMain(m *testing.M) {
	if len(os.Args) != 3 || os.Args[1] != "save" {
		os.Exit(m.Run())
	}
	if err := save(os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

const (
	report = "report contents"
	secret = "original contents"
	nobody = 65534 // a user who is neither root nor the caller
)

// save calls Check and then Save, as a run does.
func save(file string) error {
	path, regular, err := userfile.Check(file)
	if err != nil {
		return err
	}
	if !regular {
		return errors.New("not a regular file")
	}
	return userfile.Save(path, []byte(report), 0o666, func() {})
}

// newSandbox returns a world-readable directory with a victim file that must not be overwritten.
func newSandbox(t *testing.T) (dir, victim string) {
	t.Helper()
	t.Chdir(t.TempDir()) // restores the working directory
	dir, err := os.MkdirTemp("", "userfile-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	victim = filepath.Join(dir, "victim")
	must(t, os.Chmod(dir, 0o755), os.WriteFile(victim, []byte(secret), 0o600))
	return dir, victim
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// mkdir creates a directory with the given owner and exact mode.
func mkdir(t *testing.T, dir string, owner int, mode os.FileMode) string {
	t.Helper()
	must(t, os.Mkdir(dir, 0o700), os.Chown(dir, owner, owner), os.Chmod(dir, mode))
	return dir
}

// link creates a symlink with the given owner.
func link(t *testing.T, to, name string, owner int) {
	t.Helper()
	must(t, os.Symlink(to, name), os.Lchown(name, owner, owner))
}

func requireContent(t *testing.T, file, want string) {
	t.Helper()
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("%s contains %q (%v), want %q", file, got, err, want)
	}
}

const sticky = os.ModeSticky | 0o777

// Files and symlinks that another user may have planted are rejected with advice, and nothing is
// left behind.
func TestRejectsPlantedFiles(t *testing.T) {
	for name, plant := range map[string]func(t *testing.T, dir, victim string) (file string){
		"symlink in a sticky directory": func(t *testing.T, dir, victim string) string {
			link(t, victim, filepath.Join(mkdir(t, dir+"/all", 0, sticky), "run.json"), nobody)
			return dir + "/all/run.json"
		},
		"symlink in a directory with an ACL for another user": func(t *testing.T, dir, victim string) string {
			aclDir := mkdir(t, dir+"/listed", 0, 0o755)
			err := unix.Setxattr(aclDir, "system.posix_acl_access", encodeACL(nobody), 0)
			must(t, err)
			link(t, victim, aclDir+"/run.json", nobody)
			return aclDir + "/run.json"
		},
		"symlink in a group-writable directory": func(t *testing.T, dir, victim string) string {
			const users = 100
			groupDir := mkdir(t, dir+"/grouped", 0, 0o775)
			must(t, os.Chown(groupDir, 0, users), os.Chmod(groupDir, 0o775))
			t.Setenv("SUDO_GID", fmt.Sprint(users)) // the caller's primary group is shared
			link(t, victim, groupDir+"/run.json", nobody)
			return groupDir + "/run.json"
		},
		"symlink in another user's directory": func(t *testing.T, dir, victim string) string {
			link(t, victim, filepath.Join(mkdir(t, dir+"/theirs", nobody, 0o755), "run.json"), nobody)
			return dir + "/theirs/run.json"
		},
		"root's symlink in another user's directory": func(t *testing.T, dir, victim string) string {
			link(t, victim, filepath.Join(mkdir(t, dir+"/theirs", nobody, 0o755), "run.json"), 0)
			return dir + "/theirs/run.json"
		},
		"hard link to root's symlink": func(t *testing.T, dir, victim string) string {
			link(t, victim, dir+"/link", 0)
			must(t, os.Link(dir+"/link", filepath.Join(mkdir(t, dir+"/all", 0, sticky), "run.json")))
			return dir + "/all/run.json"
		},
		"symlink as a parent directory": func(t *testing.T, dir, _ string) string {
			link(t, dir, filepath.Join(mkdir(t, dir+"/all", 0, sticky), "reports"), nobody)
			return dir + "/all/reports/victim"
		},
		"file": func(t *testing.T, dir, _ string) string {
			file := filepath.Join(mkdir(t, dir+"/all", 0, sticky), "run.json")
			must(t, os.WriteFile(file, nil, 0o666), os.Chown(file, nobody, nobody))
			return file
		},
		"pipe": func(t *testing.T, dir, _ string) string {
			file := filepath.Join(mkdir(t, dir+"/all", 0, sticky), "run.json")
			must(t, syscall.Mkfifo(file, 0o666), os.Chown(file, nobody, nobody))
			return file
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir, victim := newSandbox(t)
			file := plant(t, dir, victim)
			before, err := os.ReadDir(filepath.Dir(file))
			must(t, err)
			if err := save(file); err == nil || !strings.Contains(err.Error(), dir) || !strings.Contains(err.Error(), "specify ") {
				t.Errorf("save() = %v, want an error with the path and advice", err)
			}
			requireContent(t, victim, secret)
			if after, err := os.ReadDir(filepath.Dir(file)); err != nil || len(after) != len(before) {
				t.Errorf("%s contains %v (%v), want %v", filepath.Dir(file), after, err, before)
			}
		})
	}
}

// encodeACL returns an ACL that gives user full access (linux/posix_acl_xattr.h).
func encodeACL(user uint32) []byte {
	const none = 1<<32 - 1
	list := binary.LittleEndian.AppendUint32(nil, 2)
	for _, e := range []struct {
		tag, perm uint16
		id        uint32
	}{{1, 7, none}, {2, 7, user}, {4, 5, none}, {0x10, 7, none}, {0x20, 5, none}} {
		list = binary.LittleEndian.AppendUint16(list, e.tag)
		list = binary.LittleEndian.AppendUint16(list, e.perm)
		list = binary.LittleEndian.AppendUint32(list, e.id)
	}
	return list
}

// copyProgram copies the test binary to where other users can run it.
func copyProgram(t *testing.T, dir string) string {
	t.Helper()
	program := filepath.Join(dir, "program")
	from, err := os.Open("/proc/self/exe")
	must(t, err)
	defer from.Close()
	to, err := os.OpenFile(program, os.O_CREATE|os.O_WRONLY, 0o755)
	must(t, err)
	_, err = io.Copy(to, from)
	must(t, err, to.Close())
	return program
}

// A file that the user cannot replace is rejected, and nothing is left behind.
func TestRejectsUnreplaceableFile(t *testing.T) {
	dir, _ := newSandbox(t)
	program := copyProgram(t, dir)
	all := mkdir(t, dir+"/all", 0, sticky)
	must(t, os.WriteFile(all+"/run.json", []byte(secret), 0o644))
	cmd := exec.Command(program, "save", all+"/run.json")
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), "specify another file") {
		t.Errorf("save: %v, want an error with advice; output: %s", err, out)
	}
	requireContent(t, all+"/run.json", secret)
	if left, err := os.ReadDir(all); err != nil || len(left) != 1 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

func TestOwnLinksAreFollowed(t *testing.T) {
	dir, _ := newSandbox(t)
	program := copyProgram(t, dir)
	for _, user := range []int{0, nobody} {
		for name, mode := range map[string]os.FileMode{"own": 0o755, "group": 0o775, "all": sticky} {
			t.Run(fmt.Sprint(name, ", UID ", user), func(t *testing.T) {
				owner := user
				if mode == sticky {
					owner = 0
				}
				location := mkdir(t, filepath.Join(dir, fmt.Sprint(name, user)), owner, mode)
				real := mkdir(t, filepath.Join(location, "real"), user, 0o755)
				link(t, "real", filepath.Join(location, "reports"), user)
				link(t, filepath.Join(real, "run.json"), filepath.Join(real, "latest"), user)
				cmd := exec.Command(program, "save", "reports/latest")
				cmd.Dir = location
				cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(user), Gid: uint32(user)}}
				if out, err := cmd.CombinedOutput(); err != nil {
					t.Fatalf("%v: %s", err, out)
				}
				requireContent(t, filepath.Join(real, "run.json"), report)
			})
		}
	}
}

// The user who ran sudo is trusted and keeps ownership of replaced files.
func TestSudo(t *testing.T) {
	dir, _ := newSandbox(t)
	home := mkdir(t, dir+"/home", nobody, 0o755)
	file := home + "/run.json"
	must(t, os.WriteFile(file, nil, 0o600), os.Chown(file, nobody, nobody))
	link(t, "run.json", home+"/latest", nobody)
	if err := save(home + "/latest"); err == nil {
		t.Error("followed another user's symlink")
	}
	t.Setenv("SUDO_UID", fmt.Sprint(nobody))
	must(t, save(home+"/latest"))
	requireContent(t, file, report)
	if info, err := os.Stat(file); err != nil || info.Sys().(*syscall.Stat_t).Uid != nobody {
		t.Errorf("the file's owner changed (stat error: %v)", err)
	}
}

// Replacing the file or its directory after Check or during Save does not redirect the write.
func TestSymlinkRaces(t *testing.T) {
	swapDir := func(t *testing.T, dir string) {
		must(t, os.Rename(dir+"/theirs", dir+"/moved"))
		link(t, dir, dir+"/theirs", nobody)
	}
	for name, swap := range map[string]struct {
		before, during func(t *testing.T, dir string)
	}{
		"file replaced before Save": {before: func(t *testing.T, dir string) { link(t, dir+"/victim", dir+"/theirs/victim", nobody) }},
		"file replaced during Save": {during: func(t *testing.T, dir string) {
			if _, err := os.Lstat(dir + "/theirs/victim"); err != nil {
				link(t, dir+"/victim", dir+"/theirs/victim", nobody)
			}
		}},
		"directory replaced before Save": {before: swapDir},
		"directory replaced during Save": {during: func(t *testing.T, dir string) {
			if _, err := os.Lstat(dir + "/moved"); err != nil {
				swapDir(t, dir)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			top, _ := newSandbox(t)
			dir := mkdir(t, top+"/home", nobody, 0o755)
			must(t, os.WriteFile(dir+"/victim", []byte(secret), 0o600))
			mkdir(t, dir+"/theirs", nobody, 0o755)
			path, _, err := userfile.Check(dir + "/theirs/victim")
			must(t, err)
			if swap.before != nil {
				swap.before(t, dir)
			}
			err = userfile.Save(path, []byte(report), 0o666, func() {
				if swap.during != nil {
					swap.during(t, dir)
				}
			})
			if swap.before != nil && err == nil {
				t.Error("Save() succeeded, want an error about the symlink")
			}
			requireContent(t, dir+"/victim", secret)
		})
	}
}

// A new file gets the requested mode. A replaced one keeps its mode and owner.
func TestModes(t *testing.T) {
	dir, victim := newSandbox(t)
	defer syscall.Umask(syscall.Umask(0o022))
	must(t, os.Chown(victim, nobody, nobody), os.Chmod(victim, 0o662))
	for file, want := range map[string]struct {
		requested, mode os.FileMode
		owner           uint32
	}{"report": {0o666, 0o644, 0}, "bundle": {0o600, 0o600, 0}, "victim": {0o600, 0o662, nobody}} {
		path := filepath.Join(dir, file)
		must(t, userfile.Save(path, []byte(report), want.requested, func() {}))
		requireContent(t, path, report)
		info, err := os.Stat(path)
		must(t, err)
		if owner := info.Sys().(*syscall.Stat_t).Uid; info.Mode() != want.mode || owner != want.owner {
			t.Errorf("%s has mode %v and owner %d, want %v and %d", file, info.Mode(), owner, want.mode, want.owner)
		}
	}
}

// A private file stays private if another user gave its name to a world-readable file.
func TestModeInSharedDirectory(t *testing.T) {
	dir, _ := newSandbox(t)
	file := mkdir(t, dir+"/theirs", nobody, 0o755) + "/bundle"
	must(t, os.WriteFile(file, nil, 0o600), os.Chmod(file, 0o644))
	must(t, userfile.Save(file, []byte(report), 0o600, func() {}))
	requireContent(t, file, report)
	if info, err := os.Stat(file); err != nil || info.Mode() != 0o600 {
		t.Errorf("mode = %v, %v; want 0600", info.Mode(), err)
	}
}

func TestRemovesStaleFiles(t *testing.T) {
	dir, _ := newSandbox(t)
	old := time.Now().Add(-time.Hour)
	for name, left := range map[string]struct {
		owner int
		at    time.Time
		stays bool
	}{
		".storebench-4711.tmp":   {0, old, false},
		".storebench-recent.tmp": {0, time.Now(), true},
		".storebench-other.tmp":  {nobody, old, true},
		"storebench-run.tmp":     {0, old, true},
	} {
		file := filepath.Join(dir, name)
		must(t, os.WriteFile(file, nil, 0o600), os.Chown(file, left.owner, -1), os.Chtimes(file, left.at, left.at))
		must(t, userfile.Save(filepath.Join(dir, "run.json"), []byte(report), 0o666, func() {}))
		if _, err := os.Lstat(file); (err == nil) != left.stays {
			t.Errorf("%s: exists = %v, want %v", name, err == nil, left.stays)
		}
	}
}
