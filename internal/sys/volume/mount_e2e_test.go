//go:build e2e && linux

package volume

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"storebench/results/system"
)

func TestInspectExt4OnLoop(t *testing.T) {
	// A space, a comma and a backslash are what the mount table escapes.
	dir := mountExt4(t, `a mount, with\ space`, "loop,noatime,commit=7")
	inner := filepath.Join(dir, "data")
	if err := os.Mkdir(inner, 0o755); err != nil {
		t.Fatal(err)
	}
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(inner, link); err != nil {
		t.Fatal(err)
	}
	facts := inspect(t, link)
	if facts.Path != inner || facts.MountPoint != dir || facts.FileSystem != "ext4" || facts.ReadOnly {
		t.Errorf("path %q on %q, %s, read-only %t", facts.Path, facts.MountPoint, facts.FileSystem, facts.ReadOnly)
	}
	if diff := cmp.Diff([]string{"rw", "noatime", "commit=7"}, facts.MountOptions); diff != "" {
		t.Errorf("mount options (-want +got):\n%s", diff)
	}
	checkLoopDevice(t, facts)
	if facts.SizeBytes <= 0 || facts.SizeBytes > 16<<20 || facts.AvailableBytes > facts.FreeBytes ||
		facts.Inodes <= 0 || facts.InodesFree >= facts.Inodes || facts.BlockSizeBytes < 1024 {
		t.Errorf("sizes: %+v", facts)
	}
}

func checkLoopDevice(t *testing.T, facts system.Volume) {
	t.Helper()
	d := facts.Device
	if !strings.HasPrefix(d.Name, "loop") || d.Disk != d.Name || d.Source != "/dev/"+d.Name {
		t.Errorf("device %+v, want a loop device", d)
	}
	stats, err := os.ReadFile("/proc/diskstats")
	if err != nil || !strings.Contains(string(stats), " "+d.Name+" ") {
		t.Errorf("%s is not in /proc/diskstats (%v)", d.Name, err)
	}
	if d.Rotational == nil || d.WriteCache == "" || d.Scheduler == "" || strings.Contains(d.Scheduler, "[") {
		t.Errorf("queue of the device unknown: %+v", d)
	}
	if len(facts.Below) == 0 || facts.Below[0].Via != "loop file of "+d.Name {
		t.Errorf("below: %+v, want the loop file", facts.Below)
	}
}

// A volume in a sparse file has no more room than the one that holds the file, whatever lies on top of it.
func TestSparseLoopFile(t *testing.T) {
	ground := mountTmpfs(t, t.TempDir())
	image := ext4Image(t, ground)
	dir := mountAt(t, t.TempDir(), "-o", "loop", image)
	dirs := []string{dir, mountOverlay(t, dir, "")}
	gauges := []func() (system.Free, error){Gauge(dirs[0]), Gauge(dirs[1])}
	require := func(when, pool string, least, most int64) {
		t.Helper()
		for i, room := range gauges {
			free, err := room()
			if facts := inspect(t, dirs[i]); err != nil || free.Pool != pool || free.Bytes < least || free.Bytes > most || facts.Pool != pool || facts.AvailableBytes > most {
				t.Errorf("%s, %s: %+v, %v; facts have %d bytes %s", when, facts.FileSystem, free, err, facts.AvailableBytes, facts.Room().Available())
			}
		}
	}
	require("with room for all holes", "", 8<<20, 16<<20)
	neighbour := filepath.Join(ground, "neighbour")
	command(t, "fallocate", "-l", "57M", neighbour)
	require("beside a neighbour that has grown", system.LoopPool, 1<<20, 7<<20)
	command(t, "truncate", "-s", "45M", neighbour)
	command(t, "fallocate", "-l", "16M", image)
	require("without holes", "", 8<<20, 16<<20)
}

func TestPersistence(t *testing.T) {
	tests := map[string]struct {
		mount func(t *testing.T) string
		not   bool
		how   string
	}{
		"tmpfs": {mount: func(t *testing.T) string { return mountTmpfs(t, t.TempDir()) }, not: true, how: "memory"},
		"ramfs": {mount: func(t *testing.T) string {
			return mountAt(t, t.TempDir(), "-t", "ramfs", "ramfs")
		}, not: true, how: "memory"},
		"ext4, barriers off": {mount: func(t *testing.T) string {
			return mountExt4(t, "v", "loop,barrier=0")
		}, not: true, how: "barrier"},
		"ext4, read-only": {mount: func(t *testing.T) string { return mountExt4(t, "v", "loop,ro") }},
		"ext4 without a journal": {mount: func(t *testing.T) string {
			return mountAt(t, t.TempDir(), "-o", "loop", ext4Image(t, t.TempDir(), "-O", "^has_journal"))
		}},
		"loop file on tmpfs": {mount: func(t *testing.T) string {
			image := ext4Image(t, mountTmpfs(t, t.TempDir()))
			return mountAt(t, t.TempDir(), "-o", "loop", image)
		}, not: true, how: "loop file of loop"},
		"overlay on ext4": {mount: func(t *testing.T) string {
			return mountOverlay(t, mountExt4(t, "up per,dir", "loop"), "")
		}},
		"overlay, volatile": {mount: func(t *testing.T) string {
			return mountOverlay(t, mountExt4(t, "v", "loop"), ",volatile")
		}, not: true, how: "volatile"},
		"overlay on tmpfs": {mount: func(t *testing.T) string {
			return mountOverlay(t, mountTmpfs(t, t.TempDir()), "")
		}, not: true, how: "upper directory: tmpfs"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			got := inspect(t, test.mount(t)).Persistence
			want := system.PersistenceAssumed
			if test.not {
				want = system.NotPersistent
			}
			if got.State != want || !strings.Contains(got.How, test.how) || got.How == "" {
				t.Errorf("got %+v, want %s because of %q", got, want, test.how)
			}
		})
	}
}

func TestOverlayShowsTheDeviceBelow(t *testing.T) {
	ground := mountExt4(t, "v", "loop")
	under, over := inspect(t, ground), inspect(t, mountOverlay(t, ground, ""))
	if over.FileSystem != "overlay" || over.Device.Name == "" || over.Device.Name != under.Device.Name {
		t.Errorf("overlay: %s on %+v, want the device %s", over.FileSystem, over.Device, under.Device.Name)
	}
	if len(over.Below) == 0 || over.Below[0].Via != "overlay upper directory" || over.Below[0].FileSystem != "ext4" {
		t.Errorf("below: %+v", over.Below)
	}
	if data, _ := json.Marshal(over); strings.Contains(string(data), "lowerdir") {
		t.Errorf("the facts tell the overlay's directories: %s", data)
	}
}

func TestInspectBindMount(t *testing.T) {
	dir := mountExt4(t, "v", "loop")
	inner := filepath.Join(dir, "a", "b")
	if err := os.MkdirAll(inner, 0o755); err != nil {
		t.Fatal(err)
	}
	bind := mountAt(t, t.TempDir(), "--bind", inner)
	facts := inspect(t, bind)
	if facts.MountPoint != bind || facts.Device.Name != inspect(t, dir).Device.Name {
		t.Errorf("mount point %s on %+v", facts.MountPoint, facts.Device)
	}
}

// What is measured is the directory that the system opens by that name, or nothing.
func TestNameLeadsElsewhere(t *testing.T) {
	above := t.TempDir()
	inner := filepath.Dir(plant(t, above, "inner", "file"))
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(inner, link); err != nil {
		t.Fatal(err)
	}
	if got := inspect(t, link+"/..").Path; got != above {
		t.Errorf("above a link is %s, want %s", got, above)
	}

	t.Chdir(inner)
	mountTmpfs(t, inner) // the working directory lies below it now
	if _, err := Leftovers(t.Context(), "/proc/self/cwd"); !errors.Is(err, ErrUnusable) || !strings.Contains(err.Error(), "in a container") {
		t.Errorf("a directory without a name: %v", err)
	}
}

func TestCheckTargetOnMounts(t *testing.T) {
	requireCheckTarget(t, mountExt4(t, "v", "loop,ro"), "read-only mount; mount it writable")
	dir := mountExt4(t, "v", "loop")
	requireCheckTarget(t, mountAt(t, t.TempDir(), "-o", "bind,ro", dir), "read-only mount")
	command(t, "chattr", "+i", dir)
	requireCheckTarget(t, dir, "permissions")
	full := mountAt(t, t.TempDir(), "-t", "tmpfs", "-o", "nr_inodes=2", "tmpfs")
	plant(t, full, "last")
	requireCheckTarget(t, full, "free space or inodes")
}

// TestFingerprint: a file system is known again under another path, and a new one on the same
// disk is another.
func TestFingerprint(t *testing.T) {
	made := func(uuid string) Fingerprint {
		t.Helper()
		p, err := FingerprintOf(mountAt(t, t.TempDir(), "-o", "loop", ext4Image(t, t.TempDir(), "-U", uuid)))
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	const first, second = "6d2a7c1e-0f5b-4d3a-9c8e-1b2f3a4d5e6f", "00000000-0000-4000-8000-000000000001"
	was := made(first)
	if was.UUID == "" {
		// Before Linux 6.9 and without udev there is no UUID, and no answer may be given.
		if same, known := made(second).Same(was); same || known {
			t.Errorf("without a UUID: same %v, known %v", same, known)
		}
		return
	}
	if was.UUID != first {
		t.Errorf("UUID %q, want %q", was.UUID, first)
	}
	if same, known := made(first).Same(was); !same || !known {
		t.Errorf("the same file system: %v, %v", same, known)
	}
	if same, known := made(second).Same(was); same || !known {
		t.Errorf("a new file system: %v, %v", same, known)
	}
}

func TestPageCache(t *testing.T) {
	dir := mountExt4(t, "v", "loop")
	pages := int64(100)
	f, err := os.Create(filepath.Join(dir, "file"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if in, of, err := Resident(f); in != 0 || of != 0 || err != nil {
		t.Errorf("empty file: %d of %d pages, %v", in, of, err)
	}
	// One byte less: the last page counts whole.
	if _, err := f.Write(make([]byte, pages*int64(os.Getpagesize())-1)); err != nil {
		t.Fatal(err)
	}
	if in, of, err := Resident(f); in != pages || of != pages || err != nil {
		t.Errorf("written: %d of %d pages, %v, want all of %d", in, of, err, pages)
	}
	if err := errors.Join(f.Sync(), ForgetCache(f)); err != nil {
		t.Fatal(err)
	}
	if in, of, err := Resident(f); in != 0 || of != pages || err != nil {
		t.Errorf("forgotten: %d of %d pages, %v, want none of %d", in, of, err, pages)
	}
	if _, err := f.ReadAt(make([]byte, 1), 0); err != nil {
		t.Fatal(err)
	}
	if in, _, err := Resident(f); in == 0 || err != nil {
		t.Errorf("read: %d pages, %v", in, err)
	}
}

func TestClearRefusesMountInside(t *testing.T) {
	tests := map[string]func(t *testing.T, at string) string{
		"another file system": mountTmpfs,
		"a bind mount of the same": func(t *testing.T, at string) string {
			return mountAt(t, at, "--bind", t.TempDir())
		},
	}
	for name, mount := range tests {
		t.Run(name, func(t *testing.T) {
			s := createScratch(t, t.TempDir(), "run")
			inner := mount(t, filepath.Join(s.Path, "round", "mounted"))
			precious := plant(t, inner, "precious")
			if err := s.Release(); err != nil {
				t.Fatal(err)
			}
			if err := Clear(within(t), s.Path, Asked{}); !errors.Is(err, ErrMountInside) {
				t.Errorf("clear: %v, want %v", err, ErrMountInside)
			}
			if !exists(precious) || !exists(filepath.Join(s.Path, MarkerName)) {
				t.Error("what is mounted, or the marker, is gone")
			}
		})
	}
}

// mountOverlay mounts an overlay whose upper directory is below ground.
func mountOverlay(t *testing.T, ground, options string) string {
	t.Helper()
	for _, name := range []string{"upper", "work"} {
		if err := os.Mkdir(filepath.Join(ground, name), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	escape := strings.NewReplacer(`\`, `\\`, ",", `\,`)
	options = fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s%s", escape.Replace(t.TempDir()),
		escape.Replace(filepath.Join(ground, "upper")), escape.Replace(filepath.Join(ground, "work")), options)
	dir := t.TempDir()
	// Not by the mount command: some versions of it cut options at commas.
	if err := unix.Mount("overlay", dir, "overlay", 0, options); err != nil {
		t.Fatalf("mount an overlay with %s: %v", options, err)
	}
	t.Cleanup(func() { command(t, "umount", dir) })
	return dir
}

func command(t *testing.T, name string, args ...string) {
	t.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
}

// mountAt mounts on dir, which is made, until the test ends.
func mountAt(t *testing.T, dir string, args ...string) string {
	t.Helper()
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	command(t, "mount", append(args, dir)...)
	t.Cleanup(func() {
		if exec.Command("umount", dir).Run() != nil {
			command(t, "umount", "-l", dir)
		}
	})
	return dir
}

func mountTmpfs(t *testing.T, dir string) string {
	t.Helper()
	return mountAt(t, dir, "-t", "tmpfs", "-o", "size=64m", "tmpfs")
}

// ext4Image makes an image of 16 MiB in dir.
func ext4Image(t *testing.T, dir string, args ...string) string {
	t.Helper()
	image := filepath.Join(dir, "image")
	if err := os.WriteFile(image, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(image, 16<<20); err != nil {
		t.Fatal(err)
	}
	command(t, "mkfs.ext4", append(args, "-q", "-F", image)...)
	return image
}

// mountExt4 mounts a fresh image with the options on a directory of the name.
func mountExt4(t *testing.T, name, options string) string {
	t.Helper()
	image := ext4Image(t, t.TempDir())
	return mountAt(t, filepath.Join(t.TempDir(), name), "-o", options, image)
}
