// Package ssh starts storebench on a host that may have nothing but sshd and the usual programs of Linux.
//
// It runs the user's ssh, so that all of the user's configuration applies. One connection carries everything: it starts
// sh, sends that shell a few commands and perhaps a copy of storebench, and then has it start a worker. The
// user's login shell sees only the word sh, so it may be any shell.
package ssh

import (
	"errors"
	"regexp"
	"strings"
)

// Scheme starts the URL of a directory on another host.
const Scheme = "ssh://"

// Address is where and as whom ssh logs in. The user's configuration supplies an empty User or Port.
type Address struct{ User, Host, Port string }

// userPattern matches a user name, which may have a domain.
const userPattern = `\w[\w.@-]*`

var (
	// addressSyntax matches [USER@]HOST[:PORT]. Neither the user nor the host can look like an option, or has a character
	// that a shell would interpret in the ProxyCommand of the user's ssh.
	addressSyntax = regexp.MustCompile(
		`^(?:(` + userPattern + `)@)?(?:(\w[\w.-]*)|\[([[:xdigit:]:.]+(?:%[\w.-]+)?)\])(?::(\d+))?$`)
	// scpSyntax splits ADDRESS:/DIR and ADDRESS:~/DIR.
	scpSyntax  = regexp.MustCompile(`(?s)^([^/]+):(/.*|~|~/.*)$`)
	userSyntax = regexp.MustCompile(`^` + userPattern + `$`)
)

// errSyntax does not quote the text, which may have a password.
var errSyntax = errors.New("expected [USER@]HOST:/DIR or ssh://[USER@]HOST[:PORT]/DIR, " +
	"without a password, and with an IPv6 address in brackets")

// IsURL reports whether text starts with Scheme.
func IsURL(text string) bool { return strings.HasPrefix(text, Scheme) }

// IsSCP reports whether text has the form HOST:/DIR. A local path can have that form too.
func IsSCP(text string) bool {
	parts := scpSyntax.FindStringSubmatch(text)
	return parts != nil && !strings.HasPrefix(parts[2], "//") // which would be a URL
}

// IsUser reports whether name can be the name of a user.
func IsUser(name string) bool { return userSyntax.MatchString(name) }

// Parse splits ssh://ADDRESS/DIR or ADDRESS:/DIR. The directory is absolute, or starts with ~ for the home directory of
// the login.
func Parse(text string) (_ Address, dir string, _ error) {
	var address string
	switch {
	case IsURL(text):
		var hasDir bool
		address, dir, hasDir = strings.Cut(strings.TrimPrefix(text, Scheme), "/")
		if !hasDir {
			return Address{}, "", errSyntax
		}
		inHome := dir == "~" || strings.HasPrefix(dir, "~/")
		if !inHome {
			dir = "/" + dir
		}
	case IsSCP(text):
		parts := scpSyntax.FindStringSubmatch(text)
		address = parts[1]
		dir = parts[2]
	}
	parts := addressSyntax.FindStringSubmatch(address)
	if parts == nil {
		return Address{}, "", errSyntax
	}
	return Address{User: parts[1], Host: parts[2] + parts[3], Port: parts[4]}, dir, nil
}

// HostAndPort returns HOST[:PORT].
func (a Address) HostAndPort() string {
	text := a.Host
	if strings.Contains(text, ":") {
		text = "[" + text + "]"
	}
	if a.Port != "" {
		text += ":" + a.Port
	}
	return text
}

// String returns [USER@]HOST[:PORT].
func (a Address) String() string {
	if a.User == "" {
		return a.HostAndPort()
	}
	return a.User + "@" + a.HostAndPort()
}

// args returns the arguments with which ssh starts sh at the address.
func (a Address) args() []string {
	args := []string{
		"-T",
		// The host gets neither the user's agent, display nor Kerberos ticket.
		"-a", "-x", "-k",
		"-o", "BatchMode=yes", // several connections cannot ask for a password at once
		"-o", "LogLevel=INFO", // lower levels omit why a connection has ended
		// These settings are meant for the user's interactive sessions.
		"-o", "RemoteCommand=none",
		"-o", "ClearAllForwardings=yes", // ports, sockets and tunnel devices
		"-o", "PermitLocalCommand=no",
		// A connection may use an existing master. If it became one, its end would also end the others.
		"-o", "ControlMaster=no",
	}
	// The parts are separate, because ssh accepts neither an IPv6 address nor a user with a domain in a URL.
	if a.User != "" {
		args = append(args, "-l", a.User)
	}
	if a.Port != "" {
		args = append(args, "-p", a.Port)
	}
	return append(args, a.Host, "sh")
}
