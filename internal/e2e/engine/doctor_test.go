//go:build e2e && linux

package engine_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/doctor/machine"
	"storebench/internal/nats/natscluster"
	"storebench/internal/nats/natsfs"
	"storebench/internal/sys/host"
	"storebench/internal/sys/volume"
	"storebench/internal/testutil/clitest"
)

// doctorReport is the part of the output of doctor --json -v that these tests read.
type doctorReport struct {
	diagnosis.Report
	Details struct{ Machine machine.Facts }
}

func parseDoctorReport(t *testing.T, text string) (r doctorReport) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return r
}

// doctor describes a real nats-server without revealing the secrets in its command line,
// environment and configuration.
func TestDoctorHidesProcessSecrets(t *testing.T) {
	dir := t.TempDir()
	program, err := os.Executable()
	must(t, err)
	config := filepath.Join(dir, "nats.conf")
	text := fmt.Sprintf(`
		listen: "127.0.0.1:-1", ports_file_dir: %q
		accounts { A { users: [ { user: canary-user, password: canary-password } ] } }
		jetstream { store_dir: %q, key: canary-key, max_file_store: 900T, max_concurrent_io: 8 }
		leafnodes { remotes: [ { url: "nats://canary-leaf:canary-secret@127.0.0.1:1", account: A } ] }`, dir, filepath.Join(dir, "store"))
	must(t, os.WriteFile(config, []byte(text), 0o600))
	server := startAsNATSServer(t, program, "--config", config, "--name", "canary-name")
	// A test binary has no module versions in its build information; storebench has.
	versioned := startAsNATSServer(t, clitest.Path, natscluster.Command)
	clitest.WaitFor(t, "the server's ports", hangTimeout, func() bool {
		ports, err := filepath.Glob(filepath.Join(dir, "*.ports"))
		return err == nil && len(ports) > 0
	})

	jsonFile, page := filepath.Join(dir, "facts.json"), filepath.Join(dir, "facts.html")
	o := clitest.Run(t, "doctor", dir, "--interval", "0s", "--verbose", "-o", "text", "-o", "json="+jsonFile, "-o", "html="+page, "-o", "markdown="+page+".md")
	all := o.Stdout + o.Stderr
	for _, file := range []string{jsonFile, page, page + ".md"} {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatalf("%v\n%s", err, all)
		}
		all += string(data)
		if file == jsonFile {
			e := parseDoctorReport(t, string(data))
			s := e.server(t, server)
			if s.StoreDir != filepath.Join(dir, "store") || s.IOSemaphore != 8 || s.MaxFileStore != 900e12 {
				t.Errorf("unexpected configuration: %+v", s)
			}
			if s.MemLimit != "1GiB" || s.GC != "" {
				t.Errorf("unexpected environment: %+v", s)
			}
			if s.OpenFiles == 0 || s.MaxFiles == 0 {
				t.Errorf("no file descriptor counts: %+v", s)
			}
			if s.Store == nil || s.Store.Available == 0 {
				t.Errorf("no free space of the store: %+v", s)
			}
			if s := e.server(t, versioned); s.Version != natsfs.TestedVersion {
				t.Errorf("version %q, want %s", s.Version, natsfs.TestedVersion)
			}
		}
	}
	if at := strings.Index(all, "canary"); at >= 0 {
		t.Errorf("the output contains a secret: …%s…", all[max(0, at-200):min(len(all), at+100)])
	}
}

// startAsNATSServer starts a program under the name nats-server, until the test ends.
func startAsNATSServer(t *testing.T, program string, args ...string) *exec.Cmd {
	t.Helper()
	copied := filepath.Join(t.TempDir(), "nats-server")
	data, err := os.ReadFile(program)
	must(t, err)
	must(t, os.WriteFile(copied, data, 0o700))
	cmd := clitest.Command(t, copied, args...)
	cmd.Env = append(cmd.Env, "GOMEMLIMIT=1GiB", "GOGC=canary-gogc", "NATS_PASSWORD=canary-env")
	if _, err := cmd.StdinPipe(); err != nil { // a cluster node exits at the end of its stdin
		t.Fatal(err)
	}
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	return cmd
}

// server returns the report's entry for the nats-server that cmd started.
func (e doctorReport) server(t *testing.T, cmd *exec.Cmd) host.Server {
	t.Helper()
	i := slices.IndexFunc(e.Details.Machine.Host.Servers, func(s host.Server) bool { return s.PID == cmd.Process.Pid })
	if i < 0 {
		t.Fatalf("%s is not listed: %+v", cmd, e.Details.Machine.Host.Servers)
	}
	return e.Details.Machine.Host.Servers[i]
}

func TestDoctorOnHungFUSE(t *testing.T) {
	t.Parallel()
	v := newFUSEVolume(t)
	got := parseDoctorReport(t, clitest.Run(t, "doctor", v.Path(), "--json", "-v").Stdout).Details.Machine.Volume
	if got.MountPoint != v.Path() || !strings.HasPrefix(got.FileSystem, "fuse") {
		t.Errorf("volume = %+v, want FUSE mounted at %s", got, v.Path())
	}
	hang(t, v)
	o := clitest.Run(t, "doctor", v.Path(), "--json", "-v")
	expect(t, o, 3)
	if r := parseDoctorReport(t, o.Stdout); !r.Details.Machine.Volume.Unresponsive || r.Storage != diagnosis.Yes || r.Kind != diagnosis.Slow {
		t.Error(o.Stdout)
	}
}

// The probe finds a slow disk under an idle store, which no other source can show.
func TestDoctorProbe(t *testing.T) {
	t.Parallel()
	o := clitest.Run(t, "doctor", newFUSEVolume(t, "fsync 300ms").Path(), "--probe", "3s", "--json")
	expect(t, o, 3)
	if r := parseDoctorReport(t, o.Stdout); r.Storage != diagnosis.Yes || r.Kind != diagnosis.Slow {
		t.Error(o.Stdout)
	}
}

// The CPU time of the processes and kernel threads that serve a volume is attributed to the volume.
func TestVolumeServers(t *testing.T) {
	facts, err := volume.Inspect(clitest.NewVolume(t))
	must(t, err)
	if processes, threads := volume.Daemons(facts); len(processes) != 1 || !slices.Contains(threads, facts.Device.Name) {
		t.Errorf("processes %v and threads %v, want one process and the threads of %s", processes, threads, facts.Device.Name)
	}
	run := runCheck(t, newFUSEVolume(t, "fsync cpu 100ms").Path(), "--profile", writeProfile(t, "probe: fsync, duration: 1s"))
	run.requireCompleted()
	result := run.result()
	for _, m := range result.Measurements() {
		if cpu := m.Rounds[0].Context.CPU; cpu.Volume == 0 {
			t.Errorf("%s: no CPU time is attributed to the volume: %+v", m.Metric, cpu)
		}
	}
}
