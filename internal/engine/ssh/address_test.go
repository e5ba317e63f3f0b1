package ssh

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	const odd = "/my data/$(reboot);'%41?#:/\n"
	for text, want := range map[string]struct {
		address Address
		dir     string
	}{
		"nats-0:/data":                     {Address{Host: "nats-0"}, "/data"},
		"nats-0:/":                         {Address{Host: "nats-0"}, "/"},
		"nats-0:" + odd:                    {Address{Host: "nats-0"}, odd},
		"ops@nats-0:2222:/data":            {Address{"ops", "nats-0", "2222"}, "/data"},
		"me@example.com@10.0.0.1:/data":    {Address{"me@example.com", "10.0.0.1", ""}, "/data"},
		"[::1]:/data":                      {Address{Host: "::1"}, "/data"},
		"[fe80::1%eth0]:~":                 {Address{Host: "fe80::1%eth0"}, "~"},
		"nats-0:~/data":                    {Address{Host: "nats-0"}, "~/data"},
		"ssh://nats-0" + odd:               {Address{Host: "nats-0"}, odd},
		"ssh://ops@[2001:db8::1]:22/data":  {Address{"ops", "2001:db8::1", "22"}, "/data"},
		"ssh://nats-0/~/data":              {Address{Host: "nats-0"}, "~/data"},
		"ssh://nats-0/~data":               {Address{Host: "nats-0"}, "/~data"},
		"nats-0:/data/ssh://in/the/middle": {Address{Host: "nats-0"}, "/data/ssh://in/the/middle"},
	} {
		address, dir, err := Parse(text)
		if err != nil || address != want.address || dir != want.dir {
			t.Errorf("%q: got %+v, %q, %v", text, address, dir, err)
		}
		// Hints print an address in this form.
		if again, _, _ := Parse(address.String() + ":" + dir); again != address {
			t.Errorf("%q: %s is read as %+v", text, address, again)
		}
	}
}

func TestParseRefuses(t *testing.T) {
	for _, text := range []string{
		"", "/data", "host:data", "host:4222", "nats://host", "::1:/data", "ssh://host", "ssh:///data", "ssh://::1/data",
		"-oProxyCommand=x:/data", "-l@host:/data", "a;b:/data", "$(x):/data", "a b@host:/data", "host\n:/data",
		"user:secret@host:/data", "ssh://user:secret@host/data",
	} {
		if _, _, err := Parse(text); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: got %v, want an error without the password", text, err)
		}
	}
}

func TestArgsHaveSeparateParts(t *testing.T) {
	args := Address{"me@example.com", "::1", "2222"}.args()
	want := []string{"-l", "me@example.com", "-p", "2222", "::1", "sh"}
	if !slices.Equal(args[len(args)-len(want):], want) {
		t.Errorf("got %q", args)
	}
}

// With -G, ssh prints the settings that it would use, and connects nowhere.
func TestNothingIsForwarded(t *testing.T) {
	if _, err := exec.LookPath("ssh"); err != nil {
		t.Skip(err)
	}
	const config = `ForwardAgent yes
ForwardX11 yes
IgnoreUnknown GSSAPIDelegateCredentials
GSSAPIDelegateCredentials yes
Tunnel yes
LocalForward 1234 localhost:1
RemoteForward 1234 localhost:1
DynamicForward 1235
`
	path := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(path, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	args := append([]string{"-G", "-F", path}, Address{Host: "localhost"}.args()...)
	settings, err := exec.CommandContext(t.Context(), "ssh", args...).Output()
	if err != nil {
		t.Fatal(err)
	}
	forwarding := regexp.MustCompile(`(?m)^((forwardagent|forwardx11|gssapidelegatecredentials) yes|tunnel [^f]|(local|remote|dynamic)forward ).*`)
	if found := forwarding.FindAllString(string(settings), -1); found != nil {
		t.Errorf("ssh would use %q", found)
	}
}
