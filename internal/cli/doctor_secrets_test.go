package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/command"
)

// canary is a secret that must appear in no output.
const canary = "canary-secret"

// relativeTempDir returns a store directory that doctor does not recognize as temporary.
func relativeTempDir(t *testing.T) string {
	t.Helper()
	cwd, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	dir, err := filepath.Rel(cwd, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// startServerWithSecrets starts a healthy server named alpha with the canary in its
// configuration, a stream and a message.
func startServerWithSecrets(t *testing.T) *testServer {
	t.Helper()
	s := startServer(t, fmt.Sprintf(`server_name: alpha
accounts {
  APP { jetstream: enabled, users: [ { user: app, password: %[1]s } ] }
  SYSTEM { users: [ { user: system, password: %[1]s } ] }
}
system_account: SYSTEM
jetstream { store_dir: %[2]q, max_file_store: 1GB, cipher: aes, key: %[1]s }
`, canary, relativeTempDir(t)))
	nc, err := nats.Connect(fmt.Sprintf("nats://app:%s@%s", canary, s.Client))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nc.Close)
	js, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "ORDERS", Subjects: []string{canary + ".>"}, Metadata: map[string]string{"token": canary}}); err != nil {
		t.Fatal(err)
	}
	if _, err := js.Publish(t.Context(), canary+".1", []byte(canary)); err != nil {
		t.Fatal(err)
	}
	return s
}

// Secrets in URLs, the environment, a server's configuration, its messages and its log are in
// no output.
func TestDoctorRedactsSecrets(t *testing.T) {
	t.Setenv("NATS_PASSWORD", canary)
	s := startServerWithSecrets(t)
	log := tempFile(t, "nats.log", fmt.Sprintf(`[7] 2026/11/22 06:31:08.123456 [INF] Server is ready
[7] 2026/11/22 06:32:08.123456 [WRN] Internal subscription on "%[1]s.1" took too long: 3.1s
[7] 2026/11/22 06:32:09.123456 [ERR] Error trying to connect to route (attempt 1): nats-route://route:%[1]s@nats-1:6222
[7] 2026/11/22 06:32:10.123456 [WRN] Internal subscription on "$JS.API.DIRECT.GET.KV_b.$KV.b.%[1]s" took too long: 3.1s
[7] 2026/11/22 06:32:11.123456 [ERR] 10.0.0.9:5 - cid:7 - Publish Violation - Subject "orders.%[1]s"
[7] 2026/11/22 06:32:12.123456 [ERR] 10.0.0.9:5 - lid:8 - Leafnode Error Permissions Violation for Publish to "orders.%[1]s"
[7] 2026/11/22 06:32:13.123456 [WRN] JetStream stream 'APP > ORDERS' has high message lag
[7] 2026/11/22 06:32:14.123456 [WRN] Something new about 'APP > ORDERS'
PASSWORD=%[1]s
`, canary))
	address := fmt.Sprintf("http://me:%s@%s/?token=%[1]s", canary, s.Monitor)
	for _, format := range command.PageFormats {
		out, err := runDoctor(t, address, log, "-v", "-o", format) // the exit code is the diagnosis
		out += command.ErrorText(err)
		if !strings.Contains(out, "alpha") || strings.Contains(out, canary) {
			t.Errorf("%s contains a secret, or does not mention alpha:\n%s", format, out)
		}
	}
}
