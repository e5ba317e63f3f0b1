package host

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/procfs"
)

func TestParseFlags(t *testing.T) {
	for _, tt := range []struct {
		args   string
		want   Settings
		config string
	}{
		{"-js", Settings{JetStream: true}, ""},
		{"-c /etc/nats.conf -p 4222", Settings{}, "/etc/nats.conf"},
		{"--config=/etc/nats.conf", Settings{}, "/etc/nats.conf"},
		{"--jetstream --store_dir /data -DV", Settings{JetStream: true, StoreDir: "/data"}, ""},
		{"-sd=/data --pass -js", Settings{JetStream: true, StoreDir: "/data"}, ""},
		{"-c", Settings{}, ""},
		{"-js -c /dev/fd/63", Settings{JetStream: true}, ""},
		{"--name nats-0", Settings{Name: "nats-0"}, ""},
		{"-m 8222 --log nats.log", Settings{Monitor: ":8222", LogFile: "nats.log"}, ""},
	} {
		if got, config := parseFlags(strings.Fields(tt.args)); got != tt.want || config != tt.config {
			t.Errorf("%s: got %+v, %q; want %+v, %q", tt.args, got, config, tt.want, tt.config)
		}
	}
}

// No flag or setting of a process can make its monitoring URL point to another host.
func TestMonitorURLInjection(t *testing.T) {
	tests := []struct {
		name   string
		args   string
		config Settings
		netNS  string
		want   string
	}{
		{name: "no port"},
		{name: "no host", config: Settings{Monitor: ":8222"}, want: "http://127.0.0.1:8222"},
		{name: "any address", config: Settings{Monitor: "0.0.0.0:8222"}, want: "http://127.0.0.1:8222"},
		{name: "https", config: Settings{Monitor: "https://localhost:8222"}, want: "https://localhost:8222"},
		{name: "IPv6", config: Settings{Monitor: "[::1]:8222"}, want: "http://[::1]:8222"},
		{name: "default host", config: Settings{Monitor: ":8222", Host: "127.0.0.2", BasePath: "nats/"}, want: "http://127.0.0.2:8222/nats"},
		{name: "explicit host", config: Settings{Monitor: "localhost:8222", Host: "127.0.0.2", BasePath: "/"}, want: "http://localhost:8222"},
		{name: "flags override", args: "-a ::1 --http_base_path /n", config: Settings{Monitor: ":8222", Host: "127.0.0.2"}, want: "http://[::1]:8222/n"},
		{name: "other network namespace", args: "-m 8222", netNS: "2"},
		{name: "remote address", config: Settings{Monitor: "192.0.2.1:80"}},
		{name: "remote https address", config: Settings{Monitor: "https://192.0.2.1:443"}},
		{name: "remote name", config: Settings{Monitor: "elsewhere.example:8222"}},
		{name: "localhost prefix", config: Settings{Monitor: "localhost.example:12345"}},
		{name: "remote default host", config: Settings{Monitor: ":8222", Host: "192.0.2.1"}},
		{name: "query in base path", config: Settings{Monitor: ":8222", BasePath: "/delete?all"}},
		{name: "lowest port", args: "-m 1", want: "http://127.0.0.1:1"},
		{name: "highest port", args: "-ms 65535", want: "https://127.0.0.1:65535"},
		{name: "signed port", config: Settings{Monitor: ":+8222"}, want: "http://127.0.0.1:8222"},
		{name: "port zero", args: "-m 0"},
		{name: "random port", args: "-m -1"},
		{name: "port too high", args: "-m 65536"},
		{name: "empty port", args: "-m="},
		{name: "host in https port", args: "-ms 1@192.0.2.7/x"},
		{name: "host in http port", args: "--http_port=1@192.0.2.7"},
		{name: "query in port", args: "-m 8222/delete?all"},
		{name: "scheme in port", args: "-m x://127.0.0.1:8222"},
		{name: "host in addr", args: "-m 8222 -a 127.0.0.1@192.0.2.7"},
		{name: "host in base path", args: "-m 8222 --http_base_path @192.0.2.7"},
		{name: "authority as base path", args: "-m 8222 --http_base_path //192.0.2.7", want: "http://127.0.0.1:8222/192.0.2.7"},
		{name: "config: port too high", config: Settings{Monitor: ":65536"}},
		{name: "config: host in port", config: Settings{Monitor: "https://localhost:1@192.0.2.7"}},
		{name: "config: host in scheme", config: Settings{Monitor: "http:192.0.2.7/://localhost:8222"}},
		{name: "config: host in base path", config: Settings{Monitor: ":8222", BasePath: "@192.0.2.7"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			m := fakeMachine(t)
			writeFiles(t, m.Proc, "7/comm", "nats-server", "7/cmdline", commandLine("-c /nats.conf "+tt.args))
			symlink(t, "net:[1]", m.Proc, "self/ns/net")
			symlink(t, "net:[1"+tt.netNS+"]", m.Proc, "7/ns/net")
			s := onlyServer(t, m, func(string, int64, func(string) (string, bool)) (Settings, error) { return tt.config, nil })
			if s.Monitor != tt.want {
				t.Errorf("Monitor = %q, want %q", s.Monitor, tt.want)
			}
		})
	}
}

// An untrusted process must not be able to read this program's environment through its configuration.
func TestConfigUsesServerEnvironment(t *testing.T) {
	t.Setenv("STORE", "/secret")
	t.Setenv("OTHER", "/secret")
	m := fakeMachine(t)
	writeFiles(t, m.Proc, "7/comm", "nats-server", "7/cmdline", commandLine("-c /nats.conf"), "7/environ", "A=b\x00STORE=/data\x00")
	s := onlyServer(t, m, func(_ string, _ int64, lookupEnv func(string) (string, bool)) (s Settings, err error) {
		s.StoreDir, _ = lookupEnv("STORE")
		s.LogFile, _ = lookupEnv("OTHER")
		return s, nil
	})
	if s.StoreDir != "/data" || s.Log != "" {
		t.Errorf("StoreDir = %q, Log = %q; want /data and no log", s.StoreDir, s.Log)
	}
}

func TestFactsContainNoSecrets(t *testing.T) {
	m := fakeMachine(t)
	writeFiles(t, m.Proc, "7/comm", "nats-server", "7/cmdline", commandLine("-js -c /nats.conf --pass canary --name canary"),
		"7/environ", "TMPDIR=/scratch\x00GOMEMLIMIT=1GiB\x00GOGC=100canary\x00PASSWORD=canary\x00")
	facts := m.inspect(t.Context(), Options{ReadConfig: func(string, int64, func(string) (string, bool)) (Settings, error) {
		return Settings{}, errors.New("invalid value canary")
	}})
	if text := fmt.Sprintf("%+v", facts); strings.Contains(text, "canary") {
		t.Errorf("the facts contain a secret: %s", text)
	}
	if s := facts.Servers[0]; s.MemLimit != "1GiB" || s.StoreDir != "/scratch/nats" {
		t.Errorf("MemLimit = %q, StoreDir = %q; want 1GiB and /scratch/nats", s.MemLimit, s.StoreDir)
	}
}

func TestChrootPaths(t *testing.T) {
	for openFile, want := range map[string]string{"/dev/null": "/srv/data", "/jail/far/jetstream/A/streams/S/msgs/1.blk": "/far"} {
		m := fakeMachine(t)
		writeFiles(t, m.Proc, "7/comm", "nats-server", "7/cmdline", commandLine("-sd data -l log -c ../nats.conf"))
		for link, target := range map[string]string{"7/root": "/jail", "7/cwd": "/jail/srv", "7/fd/3": openFile} {
			symlink(t, target, m.Proc, link)
		}
		s := onlyServer(t, m, func(path string, _ int64, _ func(string) (string, bool)) (Settings, error) {
			return Settings{Name: path}, nil
		})
		if s.StoreDir != want || s.Log != "/srv/log" || s.NameSum != NameSum(m.Proc+"/7/root/nats.conf") {
			t.Errorf("%s: got %+v, want store %s", openFile, s, want)
		}
	}
}

func TestStoreMount(t *testing.T) {
	const table = "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n2 1 8:2 / /data rw - ext4 /dev/sda2 rw\n3 2 0:9 / /data rw - tmpfs none rw"
	for dir, want := range map[string]Mount{"/data/js": {"/data", "tmpfs", "0:9"}, "/data2": {"/", "ext4", "8:1"}} {
		m := fakeMachine(t)
		writeFiles(t, m.Proc, "7/comm", "nats-server", "7/cmdline", commandLine("-sd "+dir), "7/mountinfo", table)
		if got := onlyServer(t, m, nil).Mount; got == nil || *got != want {
			t.Errorf("%s: got %v, want %v", dir, got, want)
		}
	}
}

// The store's path, an account or a stream may itself be named jetstream.
func TestStoreDirFromOpenFiles(t *testing.T) {
	for dir, name := range map[string]string{
		"data/jetstream": "$G/streams/S/msgs/1.blk", "jetstream/n1": "$SYS/_js_/_meta_/tav.idx", "data": "jetstream/streams/jetstream/msgs/1.blk",
	} {
		dir = filepath.Join(t.TempDir(), dir)
		writeFiles(t, dir, "jetstream/"+name, "")
		file, err := os.Open(filepath.Join(dir, "jetstream", name))
		if err != nil {
			t.Fatal(err)
		}
		var s Server
		p := process{machine: local, Proc: procfs.Proc{PID: os.Getpid()}}
		if err := errors.Join(p.readOpenFiles(&s), file.Close()); err != nil || s.StoreDir != dir {
			t.Errorf("StoreDir = %q, %v; want %q", s.StoreDir, err, dir)
		}
	}
}
