package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nkeys"
)

// guarded is a server that lets in who has a credentials file, and such a file of its system
// account, with what is secret in it.
func guarded(t *testing.T) (s *server.Server, creds string, secrets []string) {
	t.Helper()
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	key := func(make func() (nkeys.KeyPair, error)) (nkeys.KeyPair, string) {
		pair, err := make()
		must(err)
		name, err := pair.PublicKey()
		must(err)
		return pair, name
	}
	operator, operatorName := key(nkeys.CreateOperator)
	account, accountName := key(nkeys.CreateAccount)
	user, userName := key(nkeys.CreateUser)
	trusted := jwt.NewOperatorClaims(operatorName)
	_, err := trusted.Encode(operator)
	must(err)
	accounts := &server.MemAccResolver{}
	known, err := jwt.NewAccountClaims(accountName).Encode(operator)
	must(err)
	must(accounts.Store(accountName, known))
	pass, err := jwt.NewUserClaims(userName).Encode(account)
	must(err)
	seed, err := user.Seed()
	must(err)
	text, err := jwt.FormatUserConfig(pass, seed)
	must(err)
	creds = filepath.Join(t.TempDir(), "system.creds")
	must(os.WriteFile(creds, text, 0o600))

	s, err = server.NewServer(&server.Options{
		ServerName: "guarded", Host: "127.0.0.1", Port: server.RANDOM_PORT, NoLog: true, NoSigs: true,
		TrustedOperators: []*jwt.OperatorClaims{trusted}, SystemAccount: accountName, AccountResolver: accounts,
	})
	must(err)
	s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	if !s.ReadyForConnections(30 * time.Second) {
		t.Fatal("the server does not start")
	}
	return s, creds, []string{string(seed), pass}
}

// TestDoctorKeepsLogins: what is secret in a credentials file and in a context of the nats CLI
// is in no output and in no bundle.
func TestDoctorKeepsLogins(t *testing.T) {
	t.Parallel()
	open := patient(t)
	s, creds, secrets := guarded(t)
	secrets = append(secrets, canary)
	dir := t.TempDir()
	context := func(name string, settings map[string]string) string {
		settings["description"] = canary
		text, err := json.Marshal(settings)
		if err == nil {
			name = filepath.Join(dir, name+".json")
			err = os.WriteFile(name, text, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		return name
	}
	for _, login := range []struct {
		name, server string
		args         []string
	}{
		{"credentials", "guarded", []string{"--server", "nats://" + s.Addr().String(), "--creds", creds}},
		{"context with credentials", "guarded", []string{"--context", context("creds", map[string]string{"url": "nats://" + s.Addr().String(), "creds": creds})}},
		{"context with a password", "patient", []string{"--context", context("password", map[string]string{"url": "nats://" + open.Client, "user": "system", "password": canary})}},
		{"refused", "patient", []string{"--server", fmt.Sprintf("nats://me:%s@%s", canary, open.Client), "--creds", creds, "--monitor", open.Monitor}},
	} {
		t.Run(login.name, func(t *testing.T) {
			bundle := filepath.Join(t.TempDir(), "bundle.tar")
			if out, err := askDoctor(t, append(login.args, "--out", bundle)...); exitCode(err) == exitTool {
				t.Fatalf("%v:\n%s", err, out)
			}
			requireNone(t, bundle, login.server, secrets...)
		})
	}
}
