package cli

import (
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"

	"storebench/internal/command"
	"storebench/internal/engine/ssh"
)

func TestParseVolumes(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("a file name cannot have a colon")
	}
	t.Chdir(t.TempDir())
	if err := os.MkdirAll("local:/data", 0o700); err != nil {
		t.Fatal(err)
	}
	cmd := newCheck()
	cmd.SetContext(t.Context())
	for arg, want := range map[string]struct{ name, dir string }{
		"ssh://ops@nats-0:2222/my data": {"nats-0:2222:/my data", "/my data"},
		"ops@nats-0:/data":              {"nats-0:/data", "/data"},
		"nats-0:~/data":                 {"nats-0:~/data", "./data"},
		"local:/other":                  {"local:/other", "/other"},
		"local:/data":                   {"", "local:/data"},
		"./nats-0:/data":                {"", "./nats-0:/data"},
		"a dir":                         {"", "a dir"},
	} {
		volumes, err := new(sshFlags).parseVolumes(cmd, []string{arg}, true)
		if err != nil {
			t.Fatal(err)
		}
		if got := volumes[0]; got.Name != want.name || got.Dir != want.dir || got.IsRemote() != (want.name != "") {
			t.Errorf("%s: got %+v, want %+v", arg, got, want)
		}
	}
}

func TestSSHFlagsThatAreRefused(t *testing.T) {
	t.Setenv(ssh.CommandVariable, "false") // no case may get as far as a login
	for args, want := range map[string]string{
		". --sudo":                                    "applies only to a directory on another host",
		". . . --sudo=nats":                           "applies only to a directory on another host",
		"host:/data --sudo nats":                      "write --sudo=USER",
		"host:/data --sudo=-s":                        "expected the name of a user",
		"host:/data --sudo=":                          "expected the name of a user",
		"host:/data --remote-binary absent":           "must be an unpacked storebench",
		"host:/data --remote-binary check_volumes.go": "must be an unpacked storebench",
		"user:secret@host:/data":                      "without a password",
	} {
		for _, name := range []string{"check", "clean"} {
			_, err := executeRoot(t, strings.Fields(name+" "+args)...)
			if command.ExitCode(err) != command.ExitUsage || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
				t.Errorf("%s %s: got %v, want a usage error with %q", name, args, err, want)
			}
		}
	}
}

func TestVolumesThatAreRefused(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{
		{"ssh://-oProxyCommand=x/data"}, {"ssh://-l@host/data"}, {"ssh://a;b/data"}, {"ssh://$(x)/data"}, {"ssh://host"}, {"ssh:///data"},
		{"ssh://user:secret@host/data"}, {"a", "nats://user:secret@host"}, {"a", ""},
		{"a", "b", "c", "--servers", "5"},
		{"a", "b"}, // the default workload has three replicas
		{"a", "b", "c", "--token", "secret"},
		{"ssh://host/data", "--nats-server", "nats-server"},
		slices.Repeat([]string{"a"}, 51),
	} {
		_, err := executeRoot(t, append([]string{"check"}, args...)...)
		if command.ExitCode(err) != command.ExitUsage || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: got %v, want a usage error without the password", args, err)
		}
	}
}
