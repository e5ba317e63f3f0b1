// Package natstest builds nats-server as a program of its own, for tests of what is
// asked of an installed one.
package natstest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// Program is a nats-server of the version that this module depends on. It is built
// once in a process, in the directory for temporary files.
func Program(t testing.TB) string {
	t.Helper()
	return built(t, linked)
}

// Older is a nats-server of the release that the first reports of slow storage came from.
func Older(t testing.TB) string {
	t.Helper()
	return Release(t, "2.12.4")
}

// Release is a nats-server of a release, such as 2.10.29, built as Program is. The Go module
// proxy, or its cache, has the source.
func Release(t testing.TB, version string) string {
	t.Helper()
	return built(t, func() (string, error) { return install(version) })
}

func built(t testing.TB, build func() (string, error)) string {
	t.Helper()
	path, err := build()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

const module = "github.com/nats-io/nats-server/v2"

var linked = sync.OnceValues(func() (string, error) {
	path := filepath.Join(os.TempDir(), "nats-server")
	return path, run(exec.Command("go", "build", "-o", path, module))
})

// installing is held while a release is built, which tests that run at a time may want at once.
var installing sync.Mutex

func install(version string) (string, error) {
	installing.Lock()
	defer installing.Unlock()
	dir := filepath.Join(os.TempDir(), "nats-server-"+version)
	path := filepath.Join(dir, "nats-server")
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	build := exec.Command("go", "install", module+"@v"+version)
	build.Env = append(os.Environ(), "GOBIN="+dir)
	return path, run(build)
}

func run(cmd *exec.Cmd) error {
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w\n%s", cmd.Args, err, out)
	}
	return nil
}
