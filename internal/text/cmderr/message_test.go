package cmderr

import (
	"errors"
	"fmt"
	"testing"
)

// Each joined error gets its own line, but a newline in a file name cannot inject a GitHub Actions
// workflow command.
func TestMessage(t *testing.T) {
	err := errors.Join(errors.New("open a\n ::add-mask::b\x1b: no such file"), errors.New("open c: no such file"))
	if got, want := Message(err), "open a\\n ::add-mask::b\\x1b: no such file\nopen c: no such file"; got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}

// Passwords, tokens and queries in arguments are redacted; file names are not.
func TestRedactCredentials(t *testing.T) {
	for arg, want := range map[string]string{
		"nats://me:a@b/c d@h:4222": "nats://…@h:4222", "me:pw@h": "…@h", "token@h:8222": "…@h:8222", "--context=me:pw@h": "--context=…@h",
		"https://token@h/a?sig=1": "https://…@h/a?…", "log/@4000.s": "log/@4000.s", "nats@1.log": "nats@1.log", "h:8222": "h:8222",
		"10:00@gp3.json": "10:00@gp3.json", `C:\logs\nats@1`: `C:\logs\nats@1`, `me:a"b\c@h`: "…@h", "https://me:pw@h/a.json": "https://…@h/a.json",
		"h:8222/jsz?token=1": "h:8222/jsz?…", "h:8222#token": "h:8222#…", "h/jsz?token=1": "h/jsz?…", "me:pw@h/a.json": "…@h/a.json",
		"token@h:8222/jsz": "…@h:8222/jsz", "--workload-from=token@h": "--workload-from=…@h", "h:/srv/data/@nats": "h:/srv/data/@nats",
		"--context=admin@kubernetes": "--context=admin@kubernetes",
	} {
		if got := redactCredentials(fmt.Sprintf("open %s: %[1]q", arg), []string{arg}); got != fmt.Sprintf("open %s: %[1]q", want) {
			t.Errorf("redactCredentials(%q) = %q, want the argument shown as %q", arg, got, want)
		}
	}
}

// An address that was taken for a path loses a slash.
func TestRedactCredentialsInACleanedPath(t *testing.T) {
	got := redactCredentials("open /home/nats:/me:pw@h", []string{"--nats-config", "nats://me:pw@h"})
	if want := "open /home/nats:/…@h"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
