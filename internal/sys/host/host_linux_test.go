package host

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/procfs"

	"storebench/internal/sys/linux"
)

// TestMessages: lines as kernels wrote them, of a volume on sda and an NVMe disk.
func TestMessages(t *testing.T) {
	boot := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	r := newReader([]string{"sda1", "sda", "nvme0n1"}, boot)
	for record, want := range map[string]MessageKind{
		"3,1,1000000,-;blk_update_request: I/O error, dev sda, sector 1234 op 0x1:(WRITE)\n SUBSYSTEM=block": DeviceError,
		"4,1,1000000,-;nvme nvme0: I/O 22 QID 5 timeout, aborting":                                           DeviceError,
		"2,1,1000000,-;EXT4-fs error (device sda1): ext4_find_entry:1455: inode #2: comm nats: reading":      VolumeError,
		"2,1,1000000,-;EXT4-fs (sda1): Remounting filesystem read-only":                                      VolumeError,
		"6,1,1000000,-;nfs: server nas.example.com not responding, still trying":                             VolumeError,
		"3,1,1000000,-;INFO: task nats-server:812 blocked for more than 120 seconds.":                        HungTask,
		"3,1,1000000,-;Out of memory: Killed process 812 (nats-server) total-vm:1kB":                         OutOfMemory,
		"4,1,1000000,-;sda: partition table is odd":                                                          DeviceNotice,
		"6,1,1000000,-;EXT4-fs (sda1): mounted filesystem with ordered data mode":                            "",
		"3,1,1000000,-;blk_update_request: I/O error, dev sdab, sector 1":                                    "",
		"3,1,1000000,-;operation not supported error, dev nvme0n1, sector 1 op 0x9:(WRITE_ZEROES)":           "",
		"6,1,1000000,-;eth0: link up":                                                                        "",
		"no record":                                                                                          "",
	} {
		got := r.read([]string{record})
		if want == "" && got == nil {
			continue
		}
		if len(got) != 1 || got[0].Kind != want || !got[0].First.Equal(boot.Add(time.Second)) || strings.Contains(got[0].Text, "example.com") {
			t.Errorf("%s: %+v, want %q", record, got, want)
		}
	}
	both := r.read([]string{"3,1,1000000,-;I/O error, dev sda, sector 1", "3,2,5000000,-;I/O error, dev sda, sector 2"})
	want := []Message{{Kind: DeviceError, First: boot.Add(time.Second), Last: boot.Add(5 * time.Second), Count: 2, Text: "I/O error, dev sda, sector 2"}}
	if diff := cmp.Diff(want, both); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// TestParseDisk: the parts of smartctl's documents that count, of each kind of disk.
func TestParseDisk(t *testing.T) {
	for name, test := range map[string]struct {
		document string
		want     Disk
		err      string
	}{
		"NVMe": {`{"model_name":"SAMSUNG MZVL2","smart_status":{"passed":false},"nvme_smart_health_information_log":{"percentage_used":103,"media_errors":7},"temperature":{"current":41}}`,
			Disk{Name: "x", Model: "SAMSUNG MZVL2", Healthy: new(false), Worn: 1.03, Errors: 7, Celsius: 41}, ""},
		"SATA": {`{"model_name":"ST4000","smart_status":{"passed":true},"ata_smart_attributes":{"table":[{"id":5,"raw":{"value":8}},{"id":9,"raw":{"value":40000}},{"id":197,"raw":{"value":1}}]}}`,
			Disk{Name: "x", Model: "ST4000", Healthy: new(true), Errors: 9}, ""},
		"SAS":     {`{"scsi_model_name":"HGST","smart_status":{"passed":true},"scsi_grown_defect_list":3}`, Disk{Name: "x", Model: "HGST", Healthy: new(true), Errors: 3}, ""},
		"virtual": {`{"smartctl":{"messages":[{"string":"/dev/vda: Unable to detect device type","severity":"error"}]}}`, Disk{}, "Unable to detect"},
		"none":    {`{}`, Disk{}, "tells none"},
		"no JSON": {`smartctl 7.3`, Disk{}, "smartctl's answer"},
	} {
		got, err := parseDisk("x", []byte(test.document))
		if diff := cmp.Diff(test.want, got); diff != "" || (err == nil) != (test.err == "") || err != nil && !strings.Contains(err.Error(), test.err) {
			t.Errorf("%s: %v (-want +got):\n%s", name, err, diff)
		}
	}
}

func TestParseArguments(t *testing.T) {
	for args, want := range map[string]arguments{
		"-js":                               {jetStream: true},
		"-c /etc/nats.conf -p 4222":         {config: "/etc/nats.conf"},
		"--config=/etc/nats.conf":           {config: "/etc/nats.conf"},
		"--jetstream --store_dir /data -DV": {jetStream: true, storeDir: "/data"},
		"-sd=/data --pass -js":              {jetStream: true, storeDir: "/data"},
		"-c":                                {},
		"-js -c /dev/fd/63":                 {jetStream: true},
		"--name nats-0":                     {name: "nats-0"},
		"-m 8222 --log nats.log":            {monitor: ":8222", log: "nats.log"},
	} {
		if got := parseArguments(strings.Fields(args)); got != want {
			t.Errorf("%s: %+v, want %+v", args, got, want)
		}
	}
}

// TestContainer: a container that sees neither the processes of its machine nor the kernel's
// messages says so, with what lets it. One that sees a server knows its pod.
func TestContainer(t *testing.T) {
	m := machine{linux.Kernel{Proc: t.TempDir(), Sys: t.TempDir()}, "/dev/missing"}
	plant(t, m.Proc, "1/comm", "storebench", "self/ns/mnt", "")
	if err := os.Symlink("pid:[4026532201]", filepath.Join(m.Proc, "self/ns/pid")); err != nil {
		t.Fatal(err)
	}
	hidden := m.look(t.Context(), Question{}).Unread
	for what, words := range map[string][]string{Processes: {"shareProcessNamespace", "hostPID", "SYS_PTRACE"}, "the kernel's messages": {"/dev/kmsg", "SYSLOG"}} {
		i := slices.IndexFunc(hidden, func(u Unread) bool { return u.What == what })
		for _, word := range words {
			if i < 0 || !strings.Contains(hidden[i].Remedy, word) {
				t.Errorf("%s: %+v, want %s", what, hidden, word)
			}
		}
	}
	plant(t, m.Proc, "7/comm", "nats-server", "7/root/etc/hostname", "nats-0", "7/root/run/secrets/kubernetes.io/serviceaccount/namespace", "prod")
	facts := m.look(t.Context(), Question{})
	if len(facts.Servers) != 1 || facts.Servers[0].Pod == nil || *facts.Servers[0].Pod != (Pod{"nats-0", "prod"}) || slices.ContainsFunc(facts.Unread, func(u Unread) bool { return u.What == Processes }) {
		t.Errorf("%+v", facts)
	}
}

// TestPodOfAStranger: the root directory of a process named nats-server may be anybody's.
func TestPodOfAStranger(t *testing.T) {
	for name, put := range map[string]func(file string) error{
		"pipe":  func(file string) error { return syscall.Mkfifo(file, 0o666) },
		"large": func(file string) error { return errors.Join(os.WriteFile(file, nil, 0o666), os.Truncate(file, 8<<30)) },
	} {
		t.Run(name, func(t *testing.T) {
			m := machine{linux.Kernel{Proc: t.TempDir(), Sys: t.TempDir()}, "/dev/null"}
			plant(t, m.Proc, "7/comm", "nats-server", "7/root/etc/os-release", "", "7/root/run/secrets/kubernetes.io/serviceaccount/namespace", "prod")
			if err := put(filepath.Join(m.Proc, "7/root/etc/hostname")); err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			facts := m.look(ctx, Question{})
			if len(facts.Servers) != 1 || facts.Servers[0].Pod != nil && len(facts.Servers[0].Pod.Name) > mostOfName {
				t.Errorf("%d servers, %+v", len(facts.Servers), facts.Unread)
			}
		})
	}
}

// TestLookEnds: a configuration on a dead volume holds back what it says of its server, and
// nothing else.
func TestLookEnds(t *testing.T) {
	m := machine{linux.Kernel{Proc: t.TempDir(), Sys: t.TempDir()}, "/dev/null"}
	for _, pid := range []string{"4", "5", "6", "7"} {
		plant(t, m.Proc, pid+"/comm", "nats-server", pid+"/cmdline", "nats-server\x00-l\x00/log\x00-c\x00/dead/"+pid)
	}
	plant(t, m.Proc, "7/cmdline", "nats-server\x00-c\x00/nats.conf")
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 6*time.Second)
		defer cancel()
		dead := make(chan struct{})
		facts := m.look(ctx, Question{Configured: func(file string, _ int64, _ func(string) (string, bool)) (Settings, error) {
			if strings.Contains(file, "dead") {
				<-dead
			}
			return Settings{LogFile: "/log"}, nil
		}})
		close(dead)
		for _, s := range facts.Servers {
			if s.Log != "/log" {
				t.Errorf("%+v", s)
			}
		}
		if len(facts.Servers) != 4 || ctx.Err() != nil {
			t.Errorf("%d servers, %v", len(facts.Servers), facts.Unread)
		}
	})
}

// TestMonitorOfThisMachine: anybody can name a process nats-server and have its configuration
// name any address, so only one of this machine is told as a monitoring port.
func TestMonitorOfThisMachine(t *testing.T) {
	m := machine{linux.Kernel{Proc: t.TempDir(), Sys: t.TempDir()}, "/dev/null"}
	plant(t, m.Proc, "7/comm", "nats-server", "7/cmdline", "nats-server\x00-c\x00/nats.conf", "self/ns/mnt", "", "7/ns/mnt", "")
	for _, process := range []string{"self", "7"} {
		if err := os.Symlink("net:[4026531840]", filepath.Join(m.Proc, process, "ns/net")); err != nil {
			t.Fatal(err)
		}
	}
	for told, want := range map[string]string{
		":8222":                   "http://127.0.0.1:8222",
		"0.0.0.0:8222":            "http://127.0.0.1:8222",
		"https://localhost:8222":  "https://localhost:8222",
		"[::1]:8222":              "http://[::1]:8222",
		"192.0.2.1:80":            "",
		"elsewhere.example:8222":  "",
		"https://192.0.2.1:443":   "",
		"localhost.example:12345": "",
	} {
		facts := m.look(t.Context(), Question{Configured: func(string, int64, func(string) (string, bool)) (Settings, error) {
			return Settings{Monitor: told}, nil
		}})
		if len(facts.Servers) != 1 || facts.Servers[0].Monitor != want {
			t.Errorf("%s: %+v, want %q", told, facts.Servers, want)
		}
	}
	plant(t, m.Proc, "7/environ", "TMPDIR=/scratch\x00")
	for _, test := range []struct {
		args string
		told Settings
		want string
	}{
		{"", Settings{Monitor: ":8222", Host: "127.0.0.2", BasePath: "nats/"}, "http://127.0.0.2:8222/nats"},
		{"", Settings{Monitor: "localhost:8222", Host: "127.0.0.2", BasePath: "/"}, "http://localhost:8222"},
		{"-a ::1 --http_base_path /n", Settings{Monitor: ":8222", Host: "127.0.0.2"}, "http://[::1]:8222/n"},
		{"", Settings{Monitor: ":8222", Host: "192.0.2.1"}, ""},
		{"", Settings{Monitor: ":8222", BasePath: "/delete?all"}, ""},
	} {
		plant(t, m.Proc, "7/cmdline", strings.ReplaceAll("nats-server -js -c /nats.conf "+test.args+" -D", " ", "\x00"))
		facts := m.look(t.Context(), Question{Configured: func(string, int64, func(string) (string, bool)) (Settings, error) { return test.told, nil }})
		if s := facts.Servers[0]; s.Monitor != test.want || s.StoreDir != "/scratch/nats" {
			t.Errorf("%+v: %+v", test, s)
		}
	}
}

// TestMonitorURLInjection checks that no flag or setting of a process can make
// its monitoring URL point to another host.
func TestMonitorURLInjection(t *testing.T) {
	m := machine{linux.Kernel{Proc: t.TempDir(), Sys: t.TempDir()}, "/dev/null"}
	plant(t, m.Proc, "7/comm", "nats-server", "self/ns/mnt", "", "7/ns/mnt", "")
	for _, process := range []string{"self", "7"} {
		if err := os.Symlink("net:[4026531840]", filepath.Join(m.Proc, process, "ns/net")); err != nil {
			t.Fatal(err)
		}
	}
	tests := []struct {
		name   string
		args   string
		config Settings
		want   string
	}{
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
			plant(t, m.Proc, "7/cmdline", strings.Join(strings.Fields("nats-server -c /nats.conf "+tt.args+" -D"), "\x00"))
			facts := m.look(t.Context(), Question{Configured: func(string, int64, func(string) (string, bool)) (Settings, error) {
				return tt.config, nil
			}})
			if len(facts.Servers) != 1 {
				t.Fatalf("found %d servers, want 1", len(facts.Servers))
			}
			if got := facts.Servers[0].Monitor; got != tt.want {
				t.Errorf("Monitor = %q, want %q", got, tt.want)
			}
		})
	}
}

// TestConfiguredByItsEnvironment: variables in a server's configuration are those of its
// environment. Whoever names a process nats-server must not learn of this program's.
func TestConfiguredByItsEnvironment(t *testing.T) {
	t.Setenv("STORE", "/secret")
	t.Setenv("OTHER", "/secret")
	m := machine{linux.Kernel{Proc: t.TempDir(), Sys: t.TempDir()}, "/dev/null"}
	plant(t, m.Proc, "7/comm", "nats-server", "7/cmdline", "nats-server\x00-c\x00/nats.conf", "7/environ", "A=b\x00STORE=/data\x00")
	facts := m.look(t.Context(), Question{Configured: func(_ string, _ int64, variable func(string) (string, bool)) (s Settings, err error) {
		s.StoreDir, _ = variable("STORE")
		s.LogFile, _ = variable("OTHER")
		return s, nil
	}})
	if len(facts.Servers) != 1 || facts.Servers[0].StoreDir != "/data" || facts.Servers[0].Log != "" {
		t.Errorf("%+v", facts.Servers)
	}
}

// TestEarlierLife: errors from before the volume was mounted may be another one's.
func TestEarlierLife(t *testing.T) {
	const failed, mounted = "3,%d,%d000000,-;I/O error, dev loop0, sector 7", "6,2,2000000,-;EXT4-fs (loop0): mounted filesystem 1a2b r/w with ordered data mode."
	before, after := fmt.Sprintf(failed, 1, 1), fmt.Sprintf(failed, 3, 3)
	for name, test := range map[string]struct {
		records []string
		earlier []bool
	}{
		"before": {[]string{before, mounted}, []bool{true}}, "after": {[]string{mounted, after}, []bool{false}}, "both": {[]string{before, mounted, after}, []bool{true, false}},
		"another device is mounted": {[]string{before, strings.ReplaceAll(mounted, "loop0", "loop7")}, []bool{false}},
	} {
		var earlier []bool
		for _, m := range newReader([]string{"loop0"}, time.Now()).read(test.records) {
			earlier = append(earlier, m.Earlier)
		}
		if !slices.Equal(earlier, test.earlier) {
			t.Errorf("%s: %v, want %v", name, earlier, test.earlier)
		}
	}
}

// TestStoreByOpenFiles: the store is found also where its own path, an account or a stream is called jetstream.
func TestStoreByOpenFiles(t *testing.T) {
	for _, test := range [][2]string{
		{"data/jetstream", "$G/streams/S/msgs/1.blk"}, {"jetstream/n1", "$SYS/_js_/_meta_/tav.idx"}, {"data", "jetstream/streams/jetstream/msgs/1.blk"},
	} {
		dir := filepath.Join(t.TempDir(), test[0])
		name := filepath.Join(dir, "jetstream", test[1])
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		file, err := os.Create(name)
		if err != nil {
			t.Fatal(err)
		}
		var s Server
		p := process{kernel: linux.Host, Proc: procfs.Proc{PID: os.Getpid()}}
		if err := errors.Join(p.readFiles(&s), file.Close()); err != nil || s.StoreDir != dir {
			t.Errorf("%s: the store is %s, %v", name, s.StoreDir, err)
		}
	}
}
