package ssh

import (
	"errors"
	"strings"
	"testing"
)

func TestExplainLogin(t *testing.T) {
	const proxyEnd = "kex_exchange_identification: Connection closed by remote host\r\nConnection closed by UNKNOWN port 65535\r\n"
	const added = "Warning: Permanently added 'jump' (ED25519) to the list of known hosts.\r\n"
	for stderr, want := range map[string]string{
		"ops@nats-0: Permission denied (publickey).\r\n":                           "the login was refused",
		"ops@jump: Permission denied (publickey).\r\n" + proxyEnd:                  "at the jump host or proxy, the login was refused",
		"ssh: Could not resolve hostname nats-0: Name or service not known\r\n":    "the host name cannot be resolved",
		"ssh: connect to host nats-0 port 22: Connection refused\r\n":              "the connection was refused",
		"ssh: connect to host jump port 22: Connection refused\r\n" + proxyEnd:     "at the jump host or proxy, the connection was refused",
		"ssh: connect to host nats-0 port 22: No route to host\r\n":                "there is no route",
		"ssh: connect to host nats-0 port 22: Operation timed out\r\n":             "the connection timed out",
		"Host key verification failed.\r\n":                                        "the host key is not known",
		"Host key for nats-0 has changed\r\nHost key verification failed.\r\n":     "the host key differs",
		"Received disconnect from ::1 port 22:2: Too many authentication failures": "ssh offered too many",

		"channel 0: open failed: connect failed: Connection refused\r\n" + proxyEnd:        "the connection was refused",
		"channel 0: open failed: connect failed: Name or service not known\r\n" + proxyEnd: "the host name cannot be resolved",
		"channel 0: open failed: administratively prohibited: open failed\r\n" + proxyEnd:  "the jump host does not allow",

		"kex_exchange_identification: read: Connection reset by peer\r\nConnection reset by ::1 port 22\r\n": "the connection was closed before the login: sshd may",
		added + proxyEnd:                    "the connection was closed before the login: sshd may",
		"sh: 1: nc: not found\n" + proxyEnd: errDropped.Error() + "; the last output was: sh: 1: nc: not found",
		"config line 3: Bad option: x\r\n":  "ssh failed: config line 3: Bad option: x",
		"":                                  "ssh failed: exit code 255",
	} {
		got := explainLogin(&endedError{stderr: stderr, exitCode: exitOfSSH}).Error()
		if !strings.HasPrefix(got, want) || strings.Contains(got, "nats-0") {
			t.Errorf("%q: got %q, want %q without the host", stderr, got, want)
		}
	}
}

// Only the exit code tells the words of ssh from those of a login script.
func TestExplainLoginOfAShellThatExits(t *testing.T) {
	got := explainLogin(&endedError{stderr: "vpn: Connection refused\n", exitCode: 1}).Error()
	if want := "ssh did not start sh: vpn: Connection refused"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestBannersDoNotHideTheReason(t *testing.T) {
	const (
		banner      = "Authorized use only.\nAll activity is logged.\n"
		postQuantum = "** WARNING: connection is not using a post-quantum key exchange algorithm.\r\n" +
			"** This session may be vulnerable to \"store now, decrypt later\" attacks.\r\n" +
			"** The server may need to be upgraded. See https://openssh.com/pq.html\r\n"
		forced   = `Please login as the user "ubuntu".`
		proxyEnd = "Connection closed by UNKNOWN port 65535\r\n"
	)
	for _, tt := range []struct {
		ended   endedError
		want    string
		retried bool
	}{
		{endedError{forced + "\n", banner, 142}, "ssh did not start sh: " + forced, false},
		{endedError{forced + "\n", postQuantum, 142}, "ssh did not start sh: " + forced, false},
		{endedError{banner, postQuantum + banner + "sh: not found\n", 127}, "sh: not found", false},
		{endedError{"", postQuantum, 1}, "ssh did not start sh: exit code 1", false},
		{endedError{"", banner + "exec request failed on channel 0\r\n", exitOfSSH}, "ssh failed: exec request failed", false},
		{endedError{"", "System is booting up.\nConnection closed by ::1 port 22\r\n", exitOfSSH}, "after: System is booting up.", false},
		{endedError{"", postQuantum + proxyEnd, exitOfSSH}, "sshd may have too many", true},
		{endedError{"", banner + proxyEnd, exitOfSSH}, "sshd may have too many", true},
	} {
		err := explainLogin(&tt.ended)
		if !strings.Contains(err.Error(), tt.want) || errors.Is(err, errDropped) != tt.retried {
			t.Errorf("%#v: got %q, want %q, with another attempt: %v", tt.ended, err, tt.want, tt.retried)
		}
	}
}
