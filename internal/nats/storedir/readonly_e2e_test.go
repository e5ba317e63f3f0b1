//go:build e2e && linux

package storedir

import (
	"context"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"storebench/internal/simulate/faultfs"
	"storebench/internal/testutil/volumetest"
)

// tracedEnv makes the test binary read the store that it names, for TestNothingWritten.
const tracedEnv = "STOREBENCH_TRACED_STORE"

func TestMain(m *testing.M) {
	faultfs.ServeIfChild()
	dir := os.Getenv(tracedEnv)
	if dir == "" {
		os.Exit(volumetest.Run(m.Run))
	}
	store, err := Read(context.Background(), filepath.Join(dir, storeName), Options{Deep: true})
	if err != nil || store.Deep.Records == 0 || !store.Complete() {
		log.Fatalf("%+v, %v", store, err)
	}
}

// mutatingCalls are the system calls that modify a file or directory regardless of their flags.
const mutatingCalls = "creat,rename,renameat,renameat2,unlink,unlinkat,rmdir,mkdir,mkdirat,link,linkat,symlink,symlinkat,mknod,mknodat,truncate,ftruncate,fallocate," +
	"chmod,fchmod,fchmodat,chown,fchown,fchownat,utime,utimes,utimensat,futimesat,setxattr,fsetxattr,fsync,fdatasync,sync_file_range"

// TestNothingWritten traces Read and checks that it only opens files, and only for reading.
func TestNothingWritten(t *testing.T) {
	strace, err := exec.LookPath("strace")
	volumetest.Require(t, "strace", err)
	dir, js, stop := startStandalone(t, server.NoCipher)
	populate(t, js)
	stop()
	file := filepath.Join(t.TempDir(), "trace")
	cmd := exec.CommandContext(t.Context(), strace, "-f", "-qq", "-y", "-e", "trace=open,openat,openat2,write,pwrite64,writev,"+mutatingCalls, "-o", file, os.Args[0])
	cmd.Env = append(os.Environ(), tracedEnv+"="+dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	call := regexp.MustCompile(`^\d+ +(\w+)\(`)
	opens := 0
	for line := range strings.Lines(string(data)) {
		m := call.FindStringSubmatch(line)
		if m == nil || !strings.Contains(line, dir) {
			continue
		}
		if !strings.HasPrefix(m[1], "open") {
			t.Errorf("mutating call: %s", line)
			continue
		}
		if opens++; !strings.Contains(line, "O_RDONLY") || strings.Contains(line, "O_CREAT") || strings.Contains(line, "O_TRUNC") {
			t.Errorf("not opened read-only: %s", line)
		}
	}
	if opens < 30 {
		t.Errorf("only %d files of the store were opened", opens)
	}
}
