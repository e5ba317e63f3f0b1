//go:build e2e && linux

package rehearsal

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/faultfs"
	"storebench/internal/testutil/volumetest"
)

// fingerprint is what can be seen of every file and directory below dir but when it was read.
func fingerprint(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		var data []byte
		if entry.Type().IsRegular() {
			if data, err = os.ReadFile(path); err != nil {
				return err
			}
		}
		s := info.Sys().(*syscall.Stat_t)
		all[path] = fmt.Sprintf("%d %s %d:%d %d bytes, written %v, changed %v, %x", s.Ino, info.Mode(), s.Uid, s.Gid, s.Size, s.Mtim, s.Ctim, sha256.Sum256(data))
		return nil
	})
	if err != nil || len(all) < 10 {
		t.Fatalf("%d files: %v", len(all), err)
	}
	return all
}

// process starts one that rehearses on a store.
func process(t *testing.T, store, config string, user uint32) (cmd *exec.Cmd, said *bufio.Reader) {
	t.Helper()
	cmd = exec.Command("/proc/self/exe", rehearser, filepath.Join(store, "jetstream"), config)
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: user, Gid: user}}
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	return cmd, bufio.NewReader(out)
}

// ours are the processes of this test binary that rehearse, with what everybody, or their user, can read of them.
func ours(t *testing.T) map[string]string {
	t.Helper()
	found := map[string]string{}
	all, err := filepath.Glob("/proc/[0-9]*")
	if err != nil || len(all) == 0 {
		t.Fatal(all, err)
	}
	for _, dir := range all {
		line, err := os.ReadFile(filepath.Join(dir, "cmdline"))
		if err != nil || !bytes.Contains(line, []byte("\x00"+Command)) {
			continue
		}
		environ, _ := os.ReadFile(filepath.Join(dir, "environ"))
		found[dir] = string(line) + string(environ)
	}
	return found
}

// TestUntouched: a store is as it was after a rehearsal, and when the rehearsal is killed in its midst, however; nothing
// that it started or mounted is left.
func TestUntouched(t *testing.T) {
	store := alone.make(t)
	before := fingerprint(t, store)
	mounts := func() (of []string) { // others mount volumes meanwhile
		text, err := os.ReadFile("/proc/self/mountinfo")
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			if strings.Contains(line, store) {
				of = append(of, line)
			}
		}
		return of
	}
	mounted := mounts()
	unchanged := func(t *testing.T) {
		t.Helper()
		await(t, "end of all processes", func() error {
			if left := ours(t); len(left) > 0 {
				return fmt.Errorf("%q", left)
			}
			return nil
		})
		if diff := cmp.Diff(before, fingerprint(t, store)); diff != "" {
			t.Errorf("(-before +after):\n%s", diff)
		}
		if diff := cmp.Diff(mounted, mounts()); diff != "" {
			t.Errorf("mounts (-before +after):\n%s", diff)
		}
	}
	t.Run("to its end", func(t *testing.T) {
		if r := rehearse(t, store, Options{}); len(r.Starts) != 3 || r.Losses != nil {
			t.Errorf("%+v", r)
		}
		unchanged(t)
	})
	t.Run("killed", func(t *testing.T) {
		cmd, said := process(t, store, "", 0)
		for ended := drained(said); len(ours(t)) == 0; {
			if closed(ended) {
				t.Fatal("it has ended, and started nothing")
			}
		}
		if err := cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		_ = cmd.Wait() // it was killed
		unchanged(t)
	})
}

// TestOtherVolumes: a rehearsal keeps none of them from being unmounted.
func TestOtherVolumes(t *testing.T) {
	volumetest.Require(t, "loop", faultfs.CanBlock("ext4"))
	volume, err := faultfs.NewBlock(t.Context(), faultfs.BlockConfig{Size: 64 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer volume.Close()
	cmd, said := process(t, alone.make(t), "", 0)
	looked := 0
	for ended := drained(said); !closed(ended); {
		for process := range ours(t) {
			mounts, err := os.ReadFile(filepath.Join(process, "mountinfo"))
			if err != nil || !bytes.Contains(mounts, []byte("/"+viewDir+" ")) {
				continue // it has ended, or has not begun
			}
			if looked++; bytes.Contains(mounts, []byte(volume.Path())) {
				t.Fatalf("%s holds %s:\n%s", process, volume.Path(), mounts)
			}
		}
	}
	if err := cmd.Wait(); err != nil || looked == 0 {
		t.Errorf("%v; looked %d times", err, looked)
	}
}

// drained is closed when all is read.
func drained(r io.Reader) <-chan struct{} {
	ended := make(chan struct{})
	go func() { _, _ = io.Copy(io.Discard, r); close(ended) }()
	return ended
}

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// TestSecret: the key stands in no command line, no environment, no report and no file that is left.
func TestSecret(t *testing.T) {
	store := aloneAES.make(t)
	conf := writeConfig(t, secret)
	cmd, said := process(t, store, conf, 0)
	looked := 0
	var whole strings.Builder
	for ended := drained(io.TeeReader(said, &whole)); !closed(ended); {
		for process, text := range ours(t) {
			if looked++; strings.Contains(text, secret) {
				t.Fatalf("%s shows the key: %q", process, text)
			}
		}
	}
	if err := cmd.Wait(); err != nil || looked == 0 || !strings.Contains(whole.String(), `"messages":1000`) {
		t.Fatalf("%v; %d processes; %s", err, looked, whole.String())
	}
	if strings.Contains(whole.String(), secret) {
		t.Errorf("the key is in what it says: %s", whole.String())
	}
	err := filepath.WalkDir(os.TempDir(), func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() || path == conf {
			return err
		}
		text, err := os.ReadFile(path)
		if path != os.Args[0] && bytes.Contains(text, []byte(secret)) {
			t.Errorf("the key is in %s", path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestWithoutRoot: the owner of a store needs no root, also for one of a cluster, whose meta log is renamed at a start.
func TestWithoutRoot(t *testing.T) {
	const owner = 65534
	store := clustered.make(t)
	err := filepath.WalkDir(store, func(path string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Chown(path, owner, owner))
	})
	for dir := store; err == nil && dir != os.TempDir(); { // he has to come so far
		dir = filepath.Dir(dir)
		err = os.Chmod(dir, 0o755)
	}
	if err != nil {
		t.Fatal(err)
	}
	before := fingerprint(t, store)
	for name, text := range map[string]string{"a server without its name": "", "with it": "server_name: n0"} {
		t.Run(name, func(t *testing.T) {
			conf := filepath.Join(filepath.Dir(store), "nats.conf")
			if err := os.WriteFile(conf, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
			cmd, said := process(t, store, conf, owner)
			whole, err := io.ReadAll(said)
			if err := errors.Join(err, cmd.Wait()); err != nil {
				t.Fatal(err)
			}
			var r Report
			lines := bytes.Split(bytes.TrimSpace(whole), []byte("\n"))
			if err := json.Unmarshal(lines[len(lines)-1], &r); err != nil {
				t.Fatal(err)
			}
			if len(r.Starts) != 3 || r.Losses != nil || r.Starts[1].Streams[orders].Messages != 1000 {
				t.Errorf("%+v", r)
			}
			if diff := cmp.Diff(before, fingerprint(t, store)); diff != "" {
				t.Errorf("(-before +after):\n%s", diff)
			}
		})
	}
}
