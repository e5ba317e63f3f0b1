package powercut

import (
	"bufio"
	"bytes"
	"context"
	"debug/elf"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"storebench/internal/slowvolume"
	"storebench/internal/slowvolume/slowtest"
)

// kernelEnv names a kernel that has ext4, NVMe and a serial line without modules, as those of Debian's
// linux-image-cloud-amd64 do.
const kernelEnv = "STOREBENCH_KERNEL"

// guest is this test binary as the only program of a virtual machine. The kernel's command line says
// what it does.
func guest() {
	err := errors.Join(
		mountAll(map[string]string{"proc": "/proc", "sysfs": "/sys", "devtmpfs": "/dev", "tmpfs": "/tmp"}),
		os.Mkdir("/disk", 0o755), unix.Mount("/dev/nvme0n1", "/disk", "ext4", 0, ""))
	if err == nil && os.Getenv("guest") == "verify" {
		err = guestVerifies()
	} else if err == nil {
		err = Write(context.Background(), Task{Dir: "/disk", Version: "test", SyncInterval: DefaultSyncInterval}, func(l Line) {
			text, _ := l.Encode()
			_, _ = os.Stdout.Write(text)
		})
	}
	fmt.Println("guest:", err)
	_ = unix.Reboot(unix.LINUX_REBOOT_CMD_POWER_OFF)
}

func mountAll(mounts map[string]string) error {
	for kind, dir := range mounts {
		_ = os.Mkdir(dir, 0o755) // some are there
		if err := unix.Mount(kind, dir, kind, 0, ""); err != nil && !errors.Is(err, unix.EBUSY) {
			return fmt.Errorf("mount %s: %w", kind, err)
		}
	}
	return nil
}

// guestVerifies prints the result in one line.
func guestVerifies() error {
	var log Log
	text, err := os.ReadFile("/acknowledged.log")
	if err == nil {
		err = log.Read(bytes.NewReader(text))
	}
	if err != nil {
		return err
	}
	r, err := Verify(context.Background(), "/disk", log)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(r)
}

// TestEmulator cuts the power of a kernel, which has to find its own state again. The emulated device
// takes writes that are to go past its cache (FUA) for ordinary ones. With a cache that is written
// through that does no harm; with another one the last operation before the cut is lost.
func TestEmulator(t *testing.T) {
	long(t)
	m := newMachine(t)
	for _, tt := range []struct {
		cache string
		want  Status
	}{{"writethrough", Kept}, {"writeback", Lost}} {
		t.Run(tt.cache, func(t *testing.T) {
			t.Parallel()
			disk := slowtest.Block(t, slowvolume.BlockConfig{Size: 2 << 30})
			m := machine{m.version, m.kernel, m.init, filepath.Join(disk.Path(), "image"), tt.cache}
			m.format(t)
			var log []byte
			for range 3 { // a slow machine may take an operation for the last one that is not
				log = append(log, m.write(t)...)
				if err := disk.PowerCut(t.Context()); err != nil {
					t.Fatal(err)
				}
				r := m.verify(t, log)
				last := r.Cuts[len(r.Cuts)-1]
				t.Logf("%+v", last)
				if last.Status == tt.want {
					return
				}
				if last.Status == Lost {
					break
				}
			}
			if tt.want == Lost && !strings.Contains(m.version, ignoresFUA) {
				t.Skipf("this emulator may write past the cache: %s", m.version)
			}
			t.Errorf("no cut is said to have %s something", tt.want)
		})
	}
}

// ignoresFUA is the emulator whose NVMe device was seen to take writes past its cache for ordinary ones.
const ignoresFUA = "emulator version 7.2."

// machine is a virtual machine.
type machine struct {
	version      string // the emulator's
	kernel, init string // files
	disk, cache  string
}

func newMachine(t *testing.T) *machine {
	t.Helper()
	version, err := exec.Command("qemu-system-x86_64", "--version").Output()
	slowtest.Need(t, "qemu", err)
	kernel := os.Getenv(kernelEnv)
	if kernel == "" {
		slowtest.Need(t, "qemu", fmt.Errorf("no kernel for it: %s names one, such as that of Debian's linux-image-cloud-amd64", kernelEnv))
	}
	return &machine{version: string(version), kernel: kernel, init: static(t)}
}

// static is this test binary without a dynamic linker, which the machine does not have.
func static(t *testing.T) string {
	t.Helper()
	f, err := elf.Open(os.Args[0])
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if f.Section(".interp") == nil {
		return os.Args[0]
	}
	path := filepath.Join(t.TempDir(), "init")
	build := exec.Command("go", "test", "-c", "-o", path, ".")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return path
}

// format makes a file system in the disk's file.
func (m *machine) format(t *testing.T) {
	t.Helper()
	err := os.WriteFile(m.disk, nil, 0o600)
	if err == nil {
		err = os.Truncate(m.disk, 512<<20)
	}
	if err == nil {
		err = exec.Command("sh", "-c", `mkfs.ext4 -q -F "$0" && sync -f "$0"`, m.disk).Run()
	}
	if err != nil {
		t.Fatal(err)
	}
}

// boot starts the machine with files beside its program, and returns what it writes to its serial line. One that
// hangs is ended.
func (m *machine) boot(t *testing.T, does string, files map[string][]byte) (*exec.Cmd, *bufio.Reader) {
	t.Helper()
	program, err := os.ReadFile(m.init)
	if err != nil {
		t.Fatal(err)
	}
	archive := filepath.Join(t.TempDir(), "initramfs")
	if err := os.WriteFile(archive, initramfs(program, files), 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, "qemu-system-x86_64", "-M", "q35", "-accel", "tcg", "-m", "1024", "-nodefaults", "-no-user-config",
		"-display", "none", "-no-reboot", "-serial", "stdio", "-kernel", m.kernel, "-initrd", archive, "-append", "console=ttyS0 quiet panic=-1 guest="+does,
		"-drive", "file="+m.disk+",if=none,id=disk,format=raw,cache="+m.cache, "-device", "nvme,drive=disk,serial=powercut")
	cmd.Stderr = t.Output()
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	return cmd, bufio.NewReader(out)
}

// initramfs is an archive in the kernel's format (Documentation/driver-api/early-userspace/buffer-format.rst).
func initramfs(program []byte, files map[string][]byte) []byte {
	var out bytes.Buffer
	add := func(name string, mode int, data []byte) {
		fmt.Fprintf(&out, "070701%08x%08x%08x%08x%08x%08x%08x%08x%08x%08x%08x%08x%08x%s\x00", out.Len(), mode, 0, 0, 1, 0, len(data), 0, 0, 0, 0, len(name)+1, 0, name)
		out.Write(make([]byte, -out.Len()&3))
		out.Write(data)
		out.Write(make([]byte, -out.Len()&3))
	}
	add("init", 0o100755, program)
	for name, data := range files {
		add(name, 0o100644, data)
	}
	add("dev", 0o040755, nil)
	add("TRAILER!!!", 0, nil)
	return out.Bytes()
}

// silence is how long no operation was acknowledged before the power is cut.
const silence = 400 * time.Millisecond

// write has the machine write, and ends it after a single rename.
func (m *machine) write(t *testing.T) (log []byte) {
	t.Helper()
	cmd, out := m.boot(t, "write", nil)
	lines := make(chan []byte)
	go func() {
		defer close(lines)
		for {
			text, err := out.ReadBytes('\n')
			if err != nil {
				return
			}
			lines <- text
		}
	}()
	renamed, durable := false, 0
	quiet := time.NewTimer(patience)
	for {
		select {
		case text, ok := <-lines:
			if !ok {
				t.Fatalf("it ended by itself: %s", log)
			}
			log = append(log, text...)
			if l, whole := parseLine(text); whole && len(l.Durable) > 0 {
				durable++
				renamed = len(l.Durable) == 1 && l.Durable["rename"]+l.Durable["term-vote"] > 0
				quiet.Reset(silence)
			}
		case <-quiet.C:
			if durable == 0 {
				t.Fatalf("nothing is acknowledged within %v: %s", patience, log)
			}
			if !renamed || durable < 50 {
				quiet.Reset(patience)
				continue
			}
			_ = cmd.Process.Kill()
			for text := range lines {
				log = append(log, text...)
			}
			_ = cmd.Wait()
			return log
		}
	}
}

// verify starts the machine again and has it verify. It is ended with its result: once it never powered off.
func (m *machine) verify(t *testing.T, log []byte) *Result {
	t.Helper()
	cmd, out := m.boot(t, "verify", map[string][]byte{"acknowledged.log": log})
	defer func() { _, _ = cmd.Process.Kill(), cmd.Wait() }()
	for all := ""; ; {
		line, err := out.ReadString('\n')
		all += line
		r := &Result{}
		if at := strings.Index(line, `{"powercut":`); at >= 0 && json.Unmarshal([]byte(line[at:]), r) == nil && len(r.Cuts) > 0 {
			return r
		}
		if err != nil {
			t.Fatalf("%v: it says %s", err, all)
		}
	}
}
