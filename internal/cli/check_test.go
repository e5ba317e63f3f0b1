package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"runtime"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"storebench/internal/engine"
)

// parseCheck returns the engine request for the flags in args, without running it. Messages go
// to stderr.
func parseCheck(t *testing.T, stderr io.Writer, args ...string) (*engine.Request, error) {
	t.Helper()
	f, cmd := &checkFlags{}, &cobra.Command{Use: "check"}
	f.addSharedFlags(cmd)
	cmd.SetContext(t.Context())
	cmd.SetErr(stderr)
	if err := cmd.ParseFlags(args); err != nil {
		return nil, asUsage(err)
	}
	return f.request(cmd, []string{t.TempDir()})
}

// TestServerSettings checks how flags, nats.conf and the server's version determine the settings
// of a run, and that no secret of a nats.conf is in the request or in an error.
func TestServerSettings(t *testing.T) {
	conf := func(text string) string {
		return tempFile(t, "nats.conf", fmt.Sprintf("authorization { user: %[1]s, password: %[1]q }\n%s\n", canary, text))
	}
	binary := func(output string) string { return tempFile(t, "nats-server", "#!/bin/sh\necho '"+output+"'\n") }
	semaphore16 := conf("jetstream { max_concurrent_io: 16, sync_interval: always }")
	for _, test := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"--server-version", "2.15.1"}, exitPass, "semaphore=[4096]"},
		{[]string{"--server-version", "v2.16.0-RC.1"}, exitPass, "2.16 is treated as 2.15"},
		{[]string{"--server-version", "2.12.4", "--io-semaphore", "6,32"}, exitPass, "semaphore=[6 32] (--io-semaphore)"},
		{[]string{"--nats-config", semaphore16}, exitPass, "sync=always cipher=none semaphore=[16]"},
		{[]string{"--nats-config", semaphore16, "--sync", "default", "--io-semaphore", "8"}, exitPass, "sync=default cipher=none semaphore=[8]"},
		{[]string{"--nats-config", semaphore16, "--server-version", "2.12.4"}, exitUsage, "max_concurrent_io"},
		{[]string{"--nats-config", conf("jetstream { key: $" + canary + ", cipher: aes }")}, exitPass, "cipher=aes"},
		{[]string{"--nats-config", conf("jetstream { cipher: aes }")}, exitPass, "cipher=none"},
		{[]string{"--nats-config", conf("jetstream { sync_interval: 2m }")}, exitPass, "sync_interval is not in quotes"},
		{[]string{"--nats-config", conf("jetstream { max_concurrent_io: $" + canary + " }")}, exitUsage, "nats.conf:2:13"},
		{[]string{"--nats-config", conf("jetstream {")}, exitUsage, "nats.conf:"},
		{[]string{"--nats-server", binary("nats-server: v2.12.4")}, exitPass, "nats-server 2.12.4, from --nats-server"},
		{[]string{"--nats-server", binary("nats-server: v2.9.25")}, exitUsage, "2.10 or newer"},
		{[]string{"--nats-server", binary("another tool")}, exitUsage, "another tool"},
	} {
		if runtime.GOOS == "windows" && test.args[0] == "--nats-server" {
			continue // needs a shell
		}
		req, err := parseCheck(t, io.Discard, test.args...)
		got := errorText(err)
		if err == nil {
			profile, _ := json.Marshal(req.Profile)
			w := req.Profile.Workload
			got = fmt.Sprintf("sync=%s cipher=%s semaphore=%v (%s) %q %s", w.Sync, w.Cipher, req.Semaphores, req.SemaphoreSource, req.Notes, profile)
		}
		if exitCode(err) != test.code || !strings.Contains(got, test.want) || strings.Contains(got, canary) {
			t.Errorf("%q: exit code %d, want %d and %q without the secret:\n%.600s", test.args, exitCode(err), test.code, test.want, got)
		}
	}
}
