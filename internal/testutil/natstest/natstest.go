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
	path, err := linked()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

const module = "github.com/nats-io/nats-server/v2"

var linked = sync.OnceValues(func() (string, error) {
	path := filepath.Join(os.TempDir(), "nats-server")
	if out, err := exec.Command("go", "build", "-o", path, module).CombinedOutput(); err != nil {
		return "", fmt.Errorf("build nats-server: %w\n%s", err, out)
	}
	return path, nil
})
