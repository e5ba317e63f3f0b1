package cli

import (
	"archive/zip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"storebench/internal/doctor"
)

// TestDoctorWhat: doctor finds out what it is given.
func TestDoctorWhat(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	archive := filepath.Join(dir, "audit.zip")
	out, err := os.Create(archive)
	if err != nil {
		t.Fatal(err)
	}
	packed := zip.NewWriter(out)
	for name, text := range map[string]string{
		"variables": `{"server":{},"data":{"server_id":"A","server_name":"alpha","version":"2.15.3","now":"2026-05-02T03:00:00Z"}}`,
		"health":    `{"server":{},"data":{"status":"error","error":"JetStream stream 'A > ORDERS' could not be recovered"}}`,
	} {
		w, err := packed.Create("capture/clusters/unclustered/alpha/" + name + "/0001.json")
		if err == nil {
			_, err = w.Write([]byte(text))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := packed.Close(); err != nil {
		t.Fatal(err)
	}
	_ = out.Close()
	const ready = "[7] 2026/05/02 03:10:00.100000 [INF] Server is ready\n"
	const lived = "[7] 2026/05/02 03:10:00.000000 [INF] Starting nats-server\n" + ready + "[7] 2026/05/02 03:20:00.100000 [INF] 10.0.0.2:6222 - rid:9 - Route connection created\n"
	file("pv/jetstream/A/streams/ORDERS/msgs/1.blk", "")
	file("pv/jetstream/A/streams/ORDERS/msgs/2.blk", "x")
	file("pv/jetstream/A/streams/ORDERS/meta.inf", "{}")
	server := startServer(t, "server_name: alpha").Monitor
	for name, test := range map[string]struct {
		args []string
		code int
		says string
	}{
		"a log":                     {[]string{file("a.log", ready)}, exitPass, "logs 1 line"},
		"a server":                  {[]string{server}, exitPass, "healthy: alpha"},
		"an endpoint":               {[]string{server + "/varz"}, exitPass, "healthy: alpha"},
		"by IPv6":                   {[]string{server, "[::1]:1"}, exitInconclusive, "http://[::1]:1 could not"},
		"a log and a server":        {[]string{server, file("a.log", ready)}, exitPass, "healthy: alpha"},
		"a store":                   {[]string{filepath.Join(dir, "pv")}, exitFail, "messages are partly gone"},
		"a heap profile":            {[]string{recordedHeap}, exitPass, "catchup-blocks"},
		"a recorded cluster":        {[]string{"../doctor/checkup/testdata/checkups/full.tar.zst"}, exitFail, "JetStream went off on nats-0: a full volume"},
		"an archive":                {[]string{archive}, exitFail, "'A > ORDERS' could not be recovered"},
		"a ConfigMap":               {[]string{file("cm.yaml", "kind: ConfigMap\ndata:\n  nats.conf: |\n    jetstream { store_dir: /tmp/js, max_file: 1G }\n")}, exitPass, "temporary directory"},
		"a list of ConfigMaps":      {[]string{file("l.yaml", "items:\n- data: {ca.crt: x}\n  kind: ConfigMap\n- data: {nats.conf: 'jetstream: on'}\n")}, exitPass, "temporary directory"},
		"two of NATS":               {[]string{file("two.yaml", "items:\n- data: {nats.conf: 'port: 1'}\n  kind: ConfigMap\n- data: {nats.conf: 'port: 2'}\n")}, exitUsage, ""},
		"a nats.conf":               {[]string{file("nats.conf", "jetstream { store_dir: /tmp/js, max_file: 1G }")}, exitPass, "temporary directory"},
		"a log given twice":         {[]string{file("b.log", lived), file("b.log", lived)}, exitPass, "CLEAR"},
		"a log among others":        {[]string{file("a.log", ready), file("notes.txt", strings.Repeat("x\n", 20))}, exitInconclusive, "most of these lines are not nats-server's"},
		"a log and an empty one":    {[]string{file("b.log", lived), file("c.log", "")}, exitInconclusive, "c.log is nats-server's"},
		"a log and kubectl's error": {[]string{server, file("b.log", lived), file("d.log", "no such pod\n")}, exitInconclusive, "d.log is nats-server's"},
		"a log just rotated":        {[]string{file("e.log.1", lived), file("e.log", "")}, exitPass, "CLEAR"},
		"a program":                 {[]string{os.Args[0], file("a.log", ready)}, exitUsage, ""},
		"a client's address":        {[]string{"nats://nats-0:4222"}, exitUsage, ""},
		"nothing of that name":      {[]string{filepath.Join(dir, "missing")}, exitUsage, ""},
		"a profile and a log":       {[]string{recordedHeap, file("a.log", ready)}, exitUsage, ""},
	} {
		out, err := askDoctor(t, test.args...)
		if exitCode(err) != test.code || !strings.Contains(strings.Join(strings.Fields(out), " "), test.says) {
			t.Errorf("%s: exit code %d, want %d and %q: %v\n%s", name, exitCode(err), test.code, test.says, err, out)
		}
	}
	if out, _ := askDoctor(t, dir); !strings.Contains(out, "volume") {
		t.Errorf("a volume:\n%s", out)
	}
}

// TestConfigMapKeepsSecrets: an error names the line and nothing in it, and a ConfigMap includes no file of this machine.
func TestConfigMapKeepsSecrets(t *testing.T) {
	t.Parallel()
	name := filepath.Join(t.TempDir(), "cm.yaml")
	for data, says := range map[string]string{
		"nats.conf: *" + canary:                                  "not a ConfigMap",
		"nats.conf: !!int " + canary:                             "not a ConfigMap",
		"nats.conf: x\n  pw: {{ " + canary + " }}":               "line 4: not a ConfigMap",
		"nats.conf: 'jetstream { key: a," + canary + " }'":       "cm.yaml: nats.conf:1:",
		"nats.conf: include ../../../../../../.." + name:         "cannot be read",
		"nats.conf: include ./a\n  a: 'jetstream: on'":           "temporary directory",
		"nats.conf: " + strings.Repeat("x", doctor.MaxConfigMap): "larger than a ConfigMap",
	} {
		if err := os.WriteFile(name, []byte("kind: ConfigMap\ndata:\n  "+data), 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := askDoctor(t, name)
		if out = strings.Join(strings.Fields(out), " ") + errorText(err); !strings.Contains(out, says) || strings.Contains(out, canary) {
			t.Errorf("%.80s: want %q:\n%s", data, says, out)
		}
	}
}
