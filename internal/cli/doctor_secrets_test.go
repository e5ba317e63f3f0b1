package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nkeys"

	"storebench/internal/doctor"
	"storebench/internal/input"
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
// no output and in no bundle. The bundle reproduces the report.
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
	bundle := filepath.Join(t.TempDir(), "bundle.tar.zst")
	args := []string{
		fmt.Sprintf("http://me:%s@%s/?token=%[1]s", canary, s.Monitor), log,
		"--server", fmt.Sprintf("nats://system:%s@%s", canary, s.Client), "--out", bundle,
	}
	live, liveErr := runDoctor(t, args...)
	replayed, err := runDoctor(t, bundle)
	if live == "" || live != replayed || exitCode(liveErr) != exitCode(err) {
		t.Errorf("from the bundle:\n%s\nlive:\n%s", replayed, live)
	}
	if info, err := os.Stat(bundle); err != nil || runtime.GOOS != "windows" && info.Mode() != 0o600 {
		t.Errorf("the bundle is not private: %v, %v", info.Mode(), err)
	}
	requireNoSecrets(t, bundle, "alpha", canary)

	accountName := regexp.MustCompile(`\bAPP\b`) // random server IDs may contain these letters
	if text := decompressed(t, bundle); !strings.Contains(text, "ORDERS") || !accountName.MatchString(text) {
		t.Error("the bundle lacks the names of the account and the stream")
	}
	if _, err := runDoctor(t, append(args, "--redact")...); exitCode(err) != exitCode(liveErr) {
		t.Fatal(err)
	}
	if text := decompressed(t, bundle); strings.Contains(text, canary) || strings.Contains(text, "ORDERS") || accountName.MatchString(text) {
		t.Errorf("the redacted bundle has a secret or a name:\n%s", text)
	}
}

// requireNoSecrets checks a bundle, and its verbose report in each format.
func requireNoSecrets(t *testing.T, bundle, server string, secrets ...string) {
	t.Helper()
	outputs := map[string]string{"bundle": decompressed(t, bundle)}
	for _, format := range pageFormats {
		outputs[format], _ = runDoctor(t, bundle, "-v", "-o", format) // the exit code is the diagnosis
	}
	for format, text := range outputs {
		if !strings.Contains(text, server) {
			t.Errorf("%s does not mention %s:\n%s", format, server, text)
		}
		for _, secret := range secrets {
			if strings.Contains(text, secret) {
				t.Errorf("%s contains a secret", format)
			}
		}
	}
}

// decompressed returns the decompressed content of file.
func decompressed(t *testing.T, file string) string {
	t.Helper()
	in, err := input.Decompress(strings.NewReader(fileText(t, file)))
	if err != nil {
		t.Fatal(err)
	}
	data, err := io.ReadAll(in)
	if err != nil || len(data) == 0 {
		t.Fatal(len(data), err)
	}
	return string(data)
}

// startOperatorServer starts a server named operator that requires a credentials file. It returns
// such a file for the system account, and the secrets in it.
func startOperatorServer(t *testing.T) (s *server.Server, creds string, secrets []string) {
	t.Helper()
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	newKey := func(create func() (nkeys.KeyPair, error)) (nkeys.KeyPair, string) {
		pair, err := create()
		must(err)
		public, err := pair.PublicKey()
		must(err)
		return pair, public
	}
	operator, operatorKey := newKey(nkeys.CreateOperator)
	account, accountKey := newKey(nkeys.CreateAccount)
	user, userKey := newKey(nkeys.CreateUser)
	trusted := jwt.NewOperatorClaims(operatorKey)
	_, err := trusted.Encode(operator)
	must(err)
	accounts := &server.MemAccResolver{}
	accountJWT, err := jwt.NewAccountClaims(accountKey).Encode(operator)
	must(err)
	must(accounts.Store(accountKey, accountJWT))
	userJWT, err := jwt.NewUserClaims(userKey).Encode(account)
	must(err)
	seed, err := user.Seed()
	must(err)
	text, err := jwt.FormatUserConfig(userJWT, seed)
	must(err)

	s, err = server.NewServer(&server.Options{
		ServerName: "operator", Host: "127.0.0.1", Port: server.RANDOM_PORT, NoLog: true, NoSigs: true,
		TrustedOperators: []*jwt.OperatorClaims{trusted}, SystemAccount: accountKey, AccountResolver: accounts,
	})
	must(err)
	s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	if !s.ReadyForConnections(30 * time.Second) {
		t.Fatal("the server did not start")
	}
	return s, tempFile(t, "system.creds", string(text)), []string{string(seed), userJWT}
}

// Secrets in a credentials file or a nats CLI context are in no output and in no bundle.
func TestDoctorRedactsCredentials(t *testing.T) {
	t.Parallel()
	alpha := startServerWithSecrets(t)
	operator, creds, secrets := startOperatorServer(t)
	secrets = append(secrets, canary)
	natsContext := func(settings map[string]string) string {
		settings["description"] = canary
		text, err := json.Marshal(settings)
		if err != nil {
			t.Fatal(err)
		}
		return tempFile(t, "context.json", string(text))
	}
	for _, tt := range []struct {
		name, server string
		args         []string
	}{
		{"credentials", "operator", []string{"--server", operator.ClientURL(), "--creds", creds}},
		{"context with credentials", "operator", []string{"--context", natsContext(map[string]string{"url": operator.ClientURL(), "creds": creds})}},
		{"context with a password", "alpha", []string{"--context", natsContext(map[string]string{"url": "nats://" + alpha.Client, "user": "system", "password": canary})}},
		{"refused", "alpha", []string{"--server", fmt.Sprintf("nats://me:%s@%s", canary, alpha.Client), "--creds", creds, alpha.Monitor}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			bundle := filepath.Join(t.TempDir(), "bundle.tar")
			if out, err := runDoctor(t, append(tt.args, "--out", bundle)...); exitCode(err) == exitTool {
				t.Fatalf("%v:\n%s", err, out)
			}
			requireNoSecrets(t, bundle, tt.server, secrets...)
		})
	}
}

// An error names the line but does not quote it, and a ConfigMap cannot include a local file.
func TestConfigMapErrorsOmitSecrets(t *testing.T) {
	t.Parallel()
	name := filepath.Join(t.TempDir(), "cm.yaml")
	for data, want := range map[string]string{
		"nats.conf: *" + canary:                            "not a ConfigMap",
		"nats.conf: !!int " + canary:                       "not a ConfigMap",
		"nats.conf: x\n  pw: {{ " + canary + " }}":         "line 4: not a ConfigMap",
		"nats.conf: 'jetstream { key: a," + canary + " }'": "cm.yaml: nats.conf:1:",
		"nats.conf: include ../../../../../../.." + name:   "cannot be read",
		"nats.conf: include ./a\n  a: 'jetstream: on'":     "not-persistent",

		"nats.conf: " + strings.Repeat("x", doctor.MaxConfigMapSize): "larger than a ConfigMap",
	} {
		if err := os.WriteFile(name, []byte("kind: ConfigMap\ndata:\n  "+data), 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := runDoctor(t, name, "--json", "-v")
		if out += errorText(err); !strings.Contains(out, want) || strings.Contains(out, canary) {
			t.Errorf("%.80s: want %q:\n%s", data, want, out)
		}
	}
}
