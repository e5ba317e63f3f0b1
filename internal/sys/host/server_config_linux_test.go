package host

import (
	"os"
	"path/filepath"
	"testing"

	"storebench/internal/sys/linux"
)

// TestChroot: the kernel tells the paths of a process from our root, and they are kept as from its own.
func TestChroot(t *testing.T) {
	for open, want := range map[string]string{"/dev/null": "/srv/data", "/jail/far/jetstream/A/streams/S/msgs/1.blk": "/far"} {
		m := machine{linux.Kernel{Proc: t.TempDir(), Sys: t.TempDir()}, "/dev/null"}
		plant(t, m.Proc, "7/comm", "nats-server", "7/cmdline", "nats-server\x00-sd\x00data\x00-l\x00log\x00-c\x00../nats.conf\x00-D", "7/fd/0", "")
		for link, to := range map[string]string{"root": "/jail", "cwd": "/jail/srv", "fd/3": open} {
			if err := os.Symlink(to, filepath.Join(m.Proc, "7", link)); err != nil {
				t.Fatal(err)
			}
		}
		configured := func(file string, _ int64, _ func(string) (string, bool)) (Settings, error) {
			return Settings{Name: file}, nil
		}
		if s := m.look(t.Context(), Question{Configured: configured}).Servers[0]; s.StoreDir != want || s.Log != "/srv/log" || s.NameSum != NameSum(m.Proc+"/7/root/nats.conf") {
			t.Errorf("%s: %+v", open, s)
		}
	}
}
