package ssh

// This file says why a connection has failed. A cause names no host, so that the caller can list it once for all of them.

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// exitOfSSH is the exit code with which ssh reports a failure of its own.
const exitOfSSH = 255

var (
	errNoAnswer = fmt.Errorf("no answer over ssh within %v", Timeout)
	errDropped  = errors.New("the connection was closed before the login: sshd may have too many, or block this machine")
)

// loginCauses translate the messages of OpenSSH. The first match counts.
var loginCauses = []struct {
	message *regexp.Regexp
	cause   error
}{
	{regexp.MustCompile(`HOST IDENTIFICATION HAS CHANGED|Host key for .* has changed`),
		errors.New("the host key differs from the one in known_hosts")},
	{regexp.MustCompile(`Host key verification failed`),
		errors.New("the host key is not known: log in once with ssh, and confirm it")},
	{regexp.MustCompile(`Too many authentication failures`),
		errors.New("ssh offered too many wrong keys: set IdentityFile and IdentitiesOnly")},
	{regexp.MustCompile(`Permission denied \(`),
		errors.New("the login was refused: check the user name, and that your key needs no prompt (ssh-add)")},
	{regexp.MustCompile(`administratively prohibited`), errors.New("the jump host does not allow forwarding to it")},
	{regexp.MustCompile(`Could not resolve hostname|connect failed: .*(not known|name resolution|No address)`),
		errors.New("the host name cannot be resolved")},
	{regexp.MustCompile(`Connection refused`), errors.New("the connection was refused: check the port, and that sshd runs")},
	{regexp.MustCompile(`(Connection|Operation) timed out`), errors.New("the connection timed out")},
	{regexp.MustCompile(`No route to host|Network is unreachable`), errors.New("there is no route to the host")},
}

var (
	// closed matches the lines which only say that the other side has ended the connection.
	closed = regexp.MustCompile(`(?m)^.*(_exchange_identification|Connection (closed|reset) by).*$`)
	// proxyEnded matches the end of a ProxyJump or a ProxyCommand, for which ssh knows no address.
	proxyEnded = regexp.MustCompile(`closed by UNKNOWN port 65535`)
	// forwardingFailed matches a jump host's report that it cannot reach the host.
	forwardingFailed = regexp.MustCompile(`open failed: `)
	// chatter matches what ssh prints although nothing is wrong. The stars start its warning about a key exchange that
	// is not post-quantum.
	chatter = regexp.MustCompile(`^(Warning: Permanently added|\*\* )`)
	// notFromSSH matches the lines of a banner, a proxy or the host. ssh ends its own messages with a carriage return.
	notFromSSH = regexp.MustCompile(`(?m)^.*[^\r\n]$`)
)

// endedError means that the connection ended before the shell had answered.
type endedError struct {
	stdout, stderr string
	exitCode       int
}

func (e *endedError) Error() string { return "the connection ended: " + e.reason() }

// reason returns the last words of ssh, or else of the host.
func (e *endedError) reason() string {
	exit := fmt.Sprintf("exit code %d", e.exitCode)
	if e.exitCode == exitOfSSH {
		return cmp.Or(lastLinesOfSSH(e.stderr), lastLines(e.stderr), exit)
	}
	// Either stream may have the reason, while the other has only a banner or the output of a login script.
	both := lastLines(e.stdout) + "; " + lastLines(e.stderr)
	return cmp.Or(strings.Trim(both, "; "), exit)
}

// explainLogin returns why a connection ended before sh had started.
func explainLogin(e *endedError) error {
	if e.exitCode != exitOfSSH {
		return fmt.Errorf("ssh did not start sh: %s", e.reason())
	}
	failedAtJumpHost := proxyEnded.MatchString(e.stderr) && !forwardingFailed.MatchString(e.stderr)
	for _, c := range loginCauses {
		switch {
		case !c.message.MatchString(e.stderr):
		case failedAtJumpHost:
			return fmt.Errorf("at the jump host or proxy, %w", c.cause)
		default:
			return c.cause
		}
	}
	if !closed.MatchString(e.stderr) {
		return fmt.Errorf("ssh failed: %s", e.reason())
	}
	rest := closed.ReplaceAllString(e.stderr, "")
	fromSSH := lastLinesOfSSH(rest)
	other := cmp.Or(fromSSH, lastLines(rest))
	switch {
	case other == "":
		return errDropped
	case fromSSH == "" && proxyEnded.MatchString(e.stderr): // the text may be no more than the banner of a jump host
		return fmt.Errorf("%w; the last output was: %s", errDropped, other)
	}
	// ssh or the host has said why, and another attempt would fail in the same way.
	return fmt.Errorf("the connection was closed before the login, after: %s", other)
}

// needsPassword matches the messages of sudo and sudo-rs. sudo also asks for a password if it has no rule for a command.
var needsPassword = regexp.MustCompile(`(password|authentication) is required`)

// explainSudo returns why sudo did not run a shell as user.
func explainSudo(user string, trial Result) error {
	if needsPassword.MatchString(trial.Output) {
		return fmt.Errorf("sudo asks for a password: the login needs a NOPASSWD rule to run commands as %s", user)
	}
	return fmt.Errorf("sudo cannot run commands as %s: %s", user, trial.Reason())
}

// lastLinesOfSSH is lastLines for only the messages of ssh itself.
func lastLinesOfSSH(stderr string) string { return lastLines(notFromSSH.ReplaceAllString(stderr, "")) }

// lastLines returns the last lines of text that say something, as one line.
func lastLines(text string) string {
	const maxLines, maxLength = 2, 200
	var lines []string
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line != "" && !chatter.MatchString(line) {
			lines = append(lines, fmt.Sprintf("%.*s", maxLength, line))
		}
	}
	return strings.Join(lines[max(0, len(lines)-maxLines):], "; ")
}
