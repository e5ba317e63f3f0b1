package cli

import (
	"fmt"
	"strings"
	"testing"
)

// TestDoctorUnrelatedServers: servers that have nothing to do with each other are not missed by each
// other, whether they are in no cluster or in several.
func TestDoctorUnrelatedServers(t *testing.T) {
	t.Parallel()
	alone := func(name string) string {
		return fmt.Sprintf("server_name: %s\njetstream { store_dir: %q }\n", name, t.TempDir())
	}
	in := func(cluster string) string {
		return fmt.Sprintf("cluster { name: %s, listen: \"127.0.0.1:-1\" }\n", cluster)
	}
	for _, test := range []struct {
		name    string
		configs []string
	}{
		{"in no cluster", []string{alone("alpha"), alone("beta")}},
		{"with the same name", []string{alone("alpha"), alone("alpha")}},
		{"of two clusters", []string{"server_name: alpha\n" + in("east"), "server_name: beta\n" + in("west")}},
		{"one of a cluster", []string{alone("alpha"), "server_name: beta\n" + in("west")}},
	} {
		t.Run(test.name, func(t *testing.T) {
			var args []string
			for _, config := range test.configs {
				port := "http://" + startServer(t, config).Monitor
				args = append(args, "--monitor", port)
			}
			out, err := askDoctor(t, args...)
			if exitCode(err) != exitPass || !strings.HasPrefix(out, "CLEAR ") {
				t.Errorf("exit code %d:\n%s", exitCode(err), out)
			}
		})
	}
}

// TestDoctorServerAskedTwice: a server of a cluster that is asked at two addresses misses no other one.
func TestDoctorServerAskedTwice(t *testing.T) {
	t.Parallel()
	port := startServer(t, "server_name: alpha\ncluster { name: east, listen: \"127.0.0.1:-1\" }\n").Monitor
	out, err := askDoctor(t, "--monitor", "http://"+port, "--monitor", "http://"+strings.Replace(port, "127.0.0.1", "localhost", 1))
	if exitCode(err) != exitPass || !strings.HasPrefix(out, "CLEAR ") {
		t.Errorf("exit code %d:\n%s", exitCode(err), out)
	}
}

// TestDoctorCutCluster: servers of one cluster without a route between them are found.
func TestDoctorCutCluster(t *testing.T) {
	t.Parallel()
	var args []string
	for _, name := range []string{"alpha", "beta"} {
		s := startServer(t, fmt.Sprintf("server_name: %s\ncluster { name: east, listen: \"127.0.0.1:-1\" }\n", name))
		args = append(args, "--monitor", "http://"+s.Monitor)
	}
	out, _ := askDoctor(t, args...)
	if !strings.HasPrefix(out, "WARNING   not storage: ") || !strings.Contains(out, "alpha: it has no route to beta") {
		t.Errorf("%s", out)
	}
}
